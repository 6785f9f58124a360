//go:build !race

package service

import (
	"runtime"
	"testing"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// These tests rely on sync.Pool, which drops items at random under the race detector.

func TestSendAndPullAllocations(t *testing.T) {
	s := open(t, vfs.OS{}, t.TempDir(), func(o *core.Options) { o.Durable = false; o.SegmentBytes = 64 << 20 })
	defer s.Close()
	c, h, body := core.NewClient(addr, "remoting"), header("orders", "x", 0), make([]byte, 1000)
	ok(t, send(t, s, c, h, "first"))
	ch := make(chan struct{}, 1)
	batch := func(n int) float64 {
		one := func() {
			p := s.Batch(c)
			for range n {
				p.Add(h, body, Token{})
			}
			p.Submit(func(p *Batch) { p.Release(); ch <- struct{}{} })
			<-ch
		}
		for range 50 {
			one()
		}
		return testing.AllocsPerRun(200, one)
	}
	few, many := batch(50), batch(250)
	t.Logf("%.0f allocations for a batch of 50 messages, %.0f for 250", few, many)
	if many-few > 10 { // raft's per-entry allocations are in both; growing the index adds a few
		t.Errorf("200 more messages cost %.0f allocations, want at most 10", many-few)
	}
	req := &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: 32}
	pull := func() { s.Pull(req, func(r *PullResult) { r.Release() }) }
	pull()
	// Allocations are per pull, not per message. The limit leaves room for a GC to empty the buffer pool.
	if a := testing.AllocsPerRun(200, pull); a > 16 {
		t.Errorf("%.0f allocations for a pull of 32 messages", a)
	} else {
		t.Logf("%.0f allocations for a pull of 32 messages", a)
	}
}

// A retry reads one message, however many share its log entry.
func TestReadingOneMessageDoesNotReadItsEntry(t *testing.T) {
	s := open(t, vfs.OS{}, t.TempDir(), func(o *core.Options) { o.Durable = false; o.SegmentBytes = 64 << 20 })
	defer s.Close()
	c, stored := core.NewClient(addr, "remoting"), make(chan struct{})
	ok(t, send(t, s, c, header("orders", "x", 0), "first"))
	p := s.Batch(c)
	for range 500 {
		p.Add(header("orders", "x", 0), make([]byte, 1000), Token{})
	}
	p.Submit(func(p *Batch) { p.Release(); close(stored) })
	<-stored
	position := awaitMessage(t, s, c, "orders", 250).Position()
	const reads = 100
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range reads {
		if v, err := s.store.MessageAt(position); err != nil || v.QueueOffset() != 250 {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / reads; each > 20_000 {
		t.Errorf("%d bytes allocated for a message of 1,000", each)
	}
}

// The number of allocations per pull does not grow with the number of messages, for any kind of filter.
func TestFilteredPullAllocations(t *testing.T) {
	s, c := openWithThousand(t)
	defer s.Close()
	for _, k := range filterKinds {
		allocations := func(messages int32) float64 {
			req := &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: messages,
				Subscription: k.expression, ExpressionType: k.kind}
			pull := func() {
				s.Pull(req, func(r *PullResult) {
					if r.Messages != int(messages) {
						t.Fatalf("%s: %d messages, code %d %s", k.name, r.Messages, r.Code, r.Remark)
					}
					r.Release()
				})
			}
			pull()
			return testing.AllocsPerRun(200, pull)
		}
		few, many := allocations(16), allocations(64)
		t.Logf("%s: %.0f allocations for a pull of 16 messages, %.0f for 64", k.name, few, many)
		if many > few+4 { // a GC may empty the pools
			t.Errorf("%s: 48 more messages cost %.0f allocations, want at most 4", k.name, many-few)
		}
	}
}

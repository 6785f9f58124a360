//go:build !race

package service

import (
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
	if many-few > 10 { // raft's, per entry, are in both; growing index chunks are a few
		t.Errorf("200 messages more cost %.0f allocations", many-few)
	}
	req := &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: 32}
	pull := func() { s.Pull(req, func(r *PullResult) { r.Release() }) }
	pull()
	// of a pull, not of a message; a collection empties the pool of bodies
	if a := testing.AllocsPerRun(200, pull); a > 16 {
		t.Errorf("%.0f allocations for a pull of 32 messages", a)
	} else {
		t.Logf("%.0f allocations for a pull of 32 messages", a)
	}
}

// What a pull allocates is not more for more messages, whatever its filter is.
func TestFilteredPullAllocations(t *testing.T) {
	s, c := thousand(t)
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
		if many > few+4 { // a collection empties the pools
			t.Errorf("%s: 48 messages more cost %.0f allocations", k.name, many-few)
		}
	}
}

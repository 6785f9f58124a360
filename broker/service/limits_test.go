package service

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Messages take more space in the log than in a batch request. A batch of very many tiny messages must be rejected
// before it exceeds the maximum log entry size.
func TestBatchWithTooManyMessagesIsRejected(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	empty := make([]byte, 22)
	empty[3] = 22
	c, h := core.NewClient(addr, "remoting"), header(strings.Repeat("o", 60), "x", 0)
	h.Batch = true
	if r := send(t, s, c, h, strings.Repeat(string(empty), (4<<20)/22)); r.Code != core.CodeMessageIllegal ||
		!strings.Contains(r.Remark, "16384") {
		t.Errorf("code %d: %s", r.Code, r.Remark)
	}
	if err := s.Shard().Failed(); err != nil {
		t.Fatal(err)
	}
	h.Batch, h.ProducerGroup = false, []byte(strings.Repeat("p", GroupMax+1))
	if r := send(t, s, c, h, "x"); r.Code != core.CodeInvalidParameter ||
		!strings.Contains(r.Remark, "256 bytes, the limit is 255") {
		t.Errorf("a long producer group: code %d: %s", r.Code, r.Remark)
	}
}

func TestGroupsRetryQueuesAreBounded(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	for _, n := range []int32{-1, QueuesMax + 1, 1<<31 - 1} {
		g := catalog.NewGroup("g")
		g.RetryQueues = n
		if err := s.Admin.PutGroup(context.Background(), g); err == nil || err.Code != core.CodeInvalidParameter ||
			!strings.Contains(err.Text, fmt.Sprint(n)) {
			t.Errorf("%d retry queues: %v", n, err)
		}
	}
	g := catalog.NewGroup("g")
	g.Attributes = map[string]string{"a": strings.Repeat("x", 2<<20)}
	if err := s.Admin.PutGroup(context.Background(), g); err == nil || err.Code != core.CodeMessageIllegal {
		t.Errorf("settings of 2 MiB: %v", err)
	}
}

// The Java client skips a property that has no name-value separator. The broker must parse properties the same way, or
// a producer could hide reserved properties from it.
func TestPropertiesCannotBeHidden(t *testing.T) {
	s := &Schedule{}
	for _, run := range []string{"x\x02POP_CK\x011\x02", "\x02DELAY\x013\x02",
		"a\x01b\x02x\x02y\x02TIMER_DEL_UNIQKEY\x01k"} {
		var a sendProps
		if s.readProperties(&a, []byte(run)); !a.timed() && !a.hasBrokerProps {
			t.Errorf("%q: %+v", run, a)
		}
	}
	if v := message.Property([]byte("x\x02TAGS\x01A\x02"), message.PropTags); string(v) != "A" {
		t.Errorf("TAGS reads as %q", v)
	}
}

// The memory used by sends that wait for their topic to be created is bounded.
func TestMessagesForNewTopicsAreBounded(t *testing.T) {
	var slow atomic.Bool
	fs := &vfs.Fault{FS: vfs.NewMem(), Hook: func(op vfs.Op, _ string) error {
		for op == vfs.OpSync && slow.Load() {
			time.Sleep(time.Millisecond)
		}
		return nil
	}}
	s := open(t, fs, "log")
	defer s.Close()
	defer slow.Store(false)
	slow.Store(true)
	c, busy, completed := core.NewClient(addr, "remoting"), atomic.Int64{}, atomic.Int64{}
	const sent = 100
	for i := range sent {
		p := s.Batch(c)
		p.Add(header(fmt.Sprint("new", i), "x", 0), make([]byte, 1<<20), Token{})
		p.Submit(func(p *Batch) {
			if p.Results[0].Code == core.CodeSystemBusy {
				busy.Add(1)
			}
			completed.Add(1)
			p.Release()
		})
	}
	if n := busy.Load(); n < sent-maxDeferredBytes>>20 || n == sent {
		t.Errorf("%d of %d sends of 1 MiB were rejected", n, sent)
	}
	slow.Store(false)
	for deadline := time.Now().Add(time.Minute); completed.Load() < sent; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("only %d of %d sends completed", completed.Load(), sent)
		}
	}
	if n, bytes := s.deferred.Load(), s.deferredBytes.Load(); n != 0 || bytes != 0 {
		t.Errorf("%d requests of %d bytes are still counted", n, bytes)
	}
}

// Closing the service completes pending long polls, and those that arrive afterwards.
func TestCloseCompletesLongPolls(t *testing.T) {
	for range 20 {
		s := open(t, vfs.NewMem(), "log")
		c := core.NewClient(addr, "remoting")
		ok(t, send(t, s, c, header("orders", "x", 0), "m"))
		results := make(chan *PullResult, 2)
		req := PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 1, SysFlag: PullSuspend,
			SuspendMillis: 60_000}
		s.Pull(&req, func(r *PullResult) { results <- r })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		late := req
		s.Pull(&late, func(r *PullResult) { results <- r })
		for range 2 {
			select {
			case r := <-results:
				if r.Code != core.CodePullNotFound {
					t.Errorf("%+v", r)
				}
			case <-time.After(time.Minute):
				t.Fatal("a pull never completed")
			}
		}
	}
}

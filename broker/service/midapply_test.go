package service

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A message can be pulled while the rest of its log entry is still being applied. Requests that name the message must
// find it from that moment on.
func TestDeliveredMessageIsUsableBeforeItsEntryIsFullyApplied(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, header("orders", "a", 0), "first"))
	pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Subscription: "*"}).Release() // creates the group
	q, rejection := s.store.Queue("orders", 0)
	if rejection != nil {
		t.Fatal(rejection)
	}

	// After adding a message to a queue that has waiters, the shard takes the long-poll lock to wake them. Holding
	// that lock pauses the shard in the middle of the entry.
	q.Waiters.Add(1)
	defer q.Waiters.Add(-1)
	s.polls.mu.Lock()
	resume := sync.OnceFunc(s.polls.mu.Unlock)
	defer resume()
	p := s.Batch(c)
	p.Add(header("orders", "b", 0), []byte("second"), Token{})
	p.Submit((*Batch).Release)
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		if _, rejection := s.store.PositionOf("orders", 0, 1); rejection == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the message did not reach its queue")
		}
	}

	r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 1, Subscription: "*"})
	defer r.Release()
	v, err := message.Parse(r.Body)
	if err != nil {
		t.Fatalf("pull: code %d %s: %v", r.Code, r.Remark, err)
	}
	if index, _, err := s.store.Shard.Contains(v.Position()); err != nil || index <= s.store.Shard.Applied() {
		t.Fatalf("the shard is not paused in entry %d: applied %d, error %v", index, s.store.Shard.Applied(), err)
	}

	if _, rejection := s.ViewByPosition("orders", v.Position()); rejection != nil {
		t.Errorf("view by position: %v", rejection)
	}
	if _, _, _, rejection := s.Query(context.Background(), QueryRequest{Topic: "orders", Key: "IDb"}); rejection != nil {
		t.Errorf("query by key: %v", rejection)
	}
	// Retries, dead letters, transaction checks and the console all read messages through Stored.
	if _, err := s.store.Stored(v.Position(), len(v)); err != nil {
		t.Errorf("read for storing again: %v", err)
	}
	sentBack := make(chan *core.Error, 1)
	s.SendBack(core.NewClient(addr, "remoting"), &SendBackRequest{Group: "g", Position: v.Position(), DelayLevel: -1},
		func(err *core.Error) { sentBack <- err })
	resume()
	if rejection := <-sentBack; rejection != nil {
		t.Fatalf("send back: %v", rejection)
	}
	dead := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: DeadPrefix + "g", Subscription: "*"})
	defer dead.Release()
	if got := messages(t, dead); len(got) != 1 || got[0] != "second" {
		t.Fatalf("dead letters = %q (code %d %s), want the second message", got, dead.Code, dead.Remark)
	}
}

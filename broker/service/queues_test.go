package service

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// As in RocketMQ, queues are removed in two steps: first the write queues, then the read queues. The second step is
// rejected while the queues have a backlog.
func TestQueuesWithBacklogCannotBeRemoved(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	put := func(read, write int32) *core.Error {
		x := catalog.NewTopic("orders", read)
		x.WriteQueues = write
		if err := s.Admin.CheckQueues(x, func(string) bool { return true }); err != nil {
			return err
		}
		return s.Admin.PutTopic(context.Background(), x)
	}
	commit := func(at int64) {
		ch := make(chan *core.Error, 1)
		s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders", QueueID: 3, Offset: at},
			func(err *core.Error) { ch <- err })
		if err := <-ch; err != nil {
			t.Fatal(err)
		}
	}
	wantRejected := func(read, write int32, why string) {
		t.Helper()
		if err := put(read, write); err == nil || err.Code != core.CodeInvalidParameter ||
			!strings.Contains(err.Text, why) {
			t.Fatalf("%d read, %d write: %v; want %s", read, write, err, why)
		}
	}
	if err := put(4, 4); err != nil {
		t.Fatal(err)
	}
	c := core.NewClient(addr, "remoting")
	for range 2 {
		ok(t, send(t, s, c, header("orders", "x", 3), "m"))
	}
	commit(1)
	wantRejected(2, 4, "messages sent to queue 2 would never be read")
	wantRejected(2, 2, "reduce the write queues to 2 first")
	if err := put(4, 2); err != nil {
		t.Fatal(err)
	}
	wantRejected(2, 2, "group g still has a backlog of 1 messages in queue 3")
	commit(2)
	if err := put(2, 2); err != nil {
		t.Fatal(err)
	}
	if err := put(6, 6); err != nil {
		t.Fatal(err)
	}
	if at, err := s.Offsets.Query("g", "orders", 3, true); err != nil || at != 2 {
		t.Fatalf("after adding the queues again: offset %d, %v; want 2", at, err)
	}
}

// If a topic loses queues while delayed or transactional messages for them are pending, those messages go to a queue
// that is still readable.
func TestPendingMessagesMoveToReadableQueue(t *testing.T) {
	synctest.Test(t, testPendingMessagesMoveToReadableQueue)
}

func testPendingMessagesMoveToReadableQueue(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays, noTxnChecks)
	defer s.Close()
	put := func(queues int32) {
		if err := s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", queues)); err != nil {
			t.Fatal(err)
		}
	}
	put(6)
	c := core.NewClient(addr, "remoting")
	toLast := func(id string, props ...string) Result {
		h := headerWith("orders", id, props...)
		h.QueueID = 3
		return ok(t, send(t, s, c, h, id))
	}
	toLast("scheduled", "TIMER_DELAY_MS", "300")
	toLast("of a level", "DELAY", "4")
	halves := []Result{toLast("committed", "TRAN_MSG", "true", "PGROUP", "pg"),
		toLast("committed, then delayed", "TRAN_MSG", "true", "PGROUP", "pg", "DELAY", "1")}
	put(3)
	for _, r := range halves {
		if err := endTxn(t, s, EndTxn{Client: c, Group: "pg", Offset: r.QueueOffset, Position: r.Position,
			Decision: TxnCommit}); err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]int32{}
	for i := range int64(4) {
		v := awaitMessage(t, s, c, "orders", i)
		got[string(v.Body())] = v.QueueID()
	}
	if len(got) != 4 || got["scheduled"]+got["committed"] != 0 {
		t.Errorf("queue 0 received %v", got)
	}
}

// When the broker picks the queue for a send, it picks a readable one.
func TestBrokerChoosesReadableQueue(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	x := catalog.NewTopic("orders", 8)
	x.ReadQueues = 1
	if err := s.Admin.PutTopic(t.Context(), x); err != nil {
		t.Fatal(err)
	}
	c := core.NewClient(addr, "remoting")
	for range 20 {
		if r := ok(t, send(t, s, c, header("orders", "a", -1), "m")); r.QueueID != 0 {
			t.Fatalf("the message went to queue %d, want 0", r.QueueID)
		}
	}
}

// A transaction whose topic was deleted cannot be committed. Its message ends up in the topic for discarded
// transactions.
func TestTransactionOfDeletedTopicIsDiscarded(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 40, IntervalMillis: 40, ChecksMax: 2, MaxAgeMillis: 3_600_000}
	})
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	s.Transactions.SetCheckerFinder(undecided)
	r := sendHalf(t, s, c, "orphan")
	if err := s.Admin.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	if err := endTxn(t, s, EndTxn{Client: c, Group: "pg", Offset: r.QueueOffset, Position: r.Position,
		Decision: TxnCommit}); err == nil || err.Code != core.CodeTopicNotExist {
		t.Errorf("commit to a deleted topic: got %v, want CodeTopicNotExist", err)
	}
	if v := awaitMessage(t, s, c, txn.DiscardTopic, 0); string(v.Body()) != "body orphan" {
		t.Errorf("the discarded message is %q", v.Body())
	}
}

package service

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// popExpect pops messages and checks that they have exactly the given bodies.
func popExpect(t testing.TB, s *Service, r *pop.Request, bodies ...string) []received {
	t.Helper()
	got := popSome(t, s, r)
	if !slices.Equal(bodiesOf(got), bodies) {
		t.Fatalf("group %s got %v, want %v", r.Group, bodiesOf(got), bodies)
	}
	return got
}

// An unacknowledged message blocks an ordered queue, even if later messages have been acknowledged.
func TestOrderedQueueWaitsForFirstMessage(t *testing.T) {
	synctest.Test(t, testOrderedQueueWaitsForFirstMessage)
}

func testOrderedQueueWaitsForFirstMessage(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 5)
	got := popExpect(t, s, popRequest(c, 3, inOrder("a"), invisible(50)), "m0", "m1", "m2")
	ackAll(t, s, c, got[1:])
	for _, attempt := range []string{"b", "c"} {
		got = popExpect(t, s, popRequest(c, 3, inOrder(attempt), invisible(50), longPoll(20_000)), "m0")
	}
	ackAll(t, s, c, got)
	popExpect(t, s, popRequest(c, 3, inOrder("d"), longPoll(20_000)), "m3", "m4")
}

// Ack proposals reuse their memory, so a rejected one must not affect the next.
func TestAckAfterRejectedAck(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 3)
	for _, got := range popExpect(t, s, popRequest(c, 3), "m0", "m1", "m2") {
		forged := got.ack(c)
		h, _ := pop.ParseHandle(forged.Handle)
		h.PopMillis++
		forged.Handle = h.String()
		if ackOne(s, forged) == nil {
			t.Errorf("%s was acknowledged with a forged handle", got.body())
		}
		ackAll(t, s, c, []received{got})
	}
	if n := s.Shard().Deliveries().Counts(); n.Leases != 0 || n.Acked != 3 {
		t.Errorf("got %+v, want no lease and 3 acks", n)
	}
}

// If an ordered pop finds a corrupt message, it returns nothing from that queue. The queue's other messages would
// otherwise be delivered without a lease.
func TestOrderedPopSkipsCorruptQueue(t *testing.T) {
	disk := vfs.NewMem()
	s := open(t, disk, "data")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, header("orders", "a", 0), "sound"))
	ok(t, send(t, s, c, header("orders", "a", 0), "damaged"))
	var groups []func(*pop.Request) // many groups, because a pop starts at a random queue
	for i := range 30 {
		groups = append(groups, func(r *pop.Request) { r.Group, r.QueueID = fmt.Sprint("g", i), pop.AnyQueue })
		popExpect(t, s, popRequest(c, 3, inOrder("a"), groups[i]), "sound", "damaged")
	}
	flipStored(t, disk, "damaged")
	ok(t, send(t, s, c, header("orders", "a", 1), "elsewhere"))
	for _, group := range groups {
		r := popOnce(s, popRequest(c, 3, inOrder("a"), group))
		if v, err := message.Parse(r.Body); err != nil || len(v) != len(r.Body) || string(v.Body()) != "elsewhere" {
			t.Fatalf("%d messages in %q", r.Messages, r.Body)
		}
	}
}

// A message that exhausts its retries is dead-lettered, which unblocks its ordered queue.
func TestOrderedMessageIsDeadLettered(t *testing.T) {
	synctest.Test(t, testOrderedMessageIsDeadLettered)
}

func testOrderedMessageIsDeadLettered(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	g := catalog.NewGroup("g")
	g.ConsumeMessageOrderly, g.RetryMaxTimes = true, 1
	if err := s.Admin.PutGroup(context.Background(), g); err != nil {
		t.Fatal(err)
	}
	sendOrders(t, s, c, 3)
	grpc := func(r *pop.Request) { r.DeadLetterExhausted, r.Handles = true, true }
	for tries := range int32(2) {
		a := popOnce(s, popRequest(c, 1, inOrder(""), invisible(50), longPoll(20_000), grpc))
		if got := withReceipts(t, a); !slices.Equal(bodiesOf(got), []string{"m0"}) || a.Retries(got[0].v) != tries {
			t.Fatalf("try %d: %v after %d tries", tries, bodiesOf(got), a.Retries(got[0].v))
		}
	}
	popExpect(t, s, popRequest(c, 2, inOrder(""), longPoll(20_000), grpc), "m1", "m2")
	dead, err := s.DeadLetters.List("g", 0, 10)
	if err != nil || len(dead.Letters) != 1 || dead.Letters[0].UniqKey != "IDt0" || dead.Letters[0].Attempts != 2 ||
		dead.Letters[0].Reason != message.DeadTimeout {
		t.Errorf("dead letters %+v: %v", dead, err)
	}
}

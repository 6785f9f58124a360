package service

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// backlog returns the backlog of group g, and how many of those messages are in flight.
func backlog(t *testing.T, s *Service) (total, inFlight int64) {
	t.Helper()
	g, _ := s.Inspect.Group("g")
	sum := int64(0)
	for _, q := range g.Queues {
		sum, inFlight = sum+q.Lag, inFlight+q.InFlight
	}
	if sum != g.LagMessages || g.LagMessages != groupLag(t, s, "g").LagMessages {
		t.Errorf("the queues' backlogs add up to %d, but the group's is %d", sum, g.LagMessages)
	}
	return g.LagMessages, inFlight
}

// A group's backlog covers all queues of its topic, including those for which it has no committed offset.
func TestBacklogIncludesQueuesWithoutOffset(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := sendAndConsume(t, s, 2)
	for queue := range int32(4) {
		for range 5 {
			ok(t, send(t, s, c, header("orders", "a", queue), "m"))
		}
	}
	if n, inFlight := backlog(t, s); n != 20 || inFlight != 0 {
		t.Errorf("backlog %d with %d in flight, want 20 and 0", n, inFlight)
	}
	if err := s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", 6)); err != nil {
		t.Fatal(err)
	}
	ok(t, send(t, s, c, header("orders", "a", 5), "m"))
	if n, _ := backlog(t, s); n != 21 {
		t.Errorf("backlog after adding queues = %d, want 21", n)
	}
}

// Delivered messages are in flight until they are acknowledged, for both pulls and pops. Acks reduce the backlog even
// if an earlier message is still unacknowledged.
func TestInFlightCount(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	sendOrders(t, s, c, 10)
	got := popSome(t, s, popRequest(c, 6))
	if n, inFlight := backlog(t, s); n != 10 || inFlight != 6 {
		t.Errorf("after the pop: backlog %d with %d in flight, want 10 and 6", n, inFlight)
	}
	ackAll(t, s, c, got[1:])
	if n, inFlight := backlog(t, s); n != 5 || inFlight != 1 {
		t.Errorf("after acking all but the first: backlog %d with %d in flight, want 5 and 1", n, inFlight)
	}
	ackAll(t, s, c, got[:1])
	if n, inFlight := backlog(t, s); n != 4 || inFlight != 0 {
		t.Errorf("after all acks: backlog %d with %d in flight, want 4 and 0", n, inFlight)
	}
	pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: 9}).Release()
	if n, inFlight := backlog(t, s); n != 4 || inFlight != 3 {
		t.Errorf("after the pull: backlog %d with %d in flight, want 4 and 3", n, inFlight)
	}
}

// OldestReady only considers messages that have not been delivered to any consumer.
func TestOldestReadyIgnoresInFlightMessages(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	sendOrders(t, s, c, 10)
	popSome(t, s, popRequest(c, 6))
	if g, _ := s.Inspect.Group("g"); g.OldestReady == 0 || g.OldestReady < g.OldestWaiting {
		t.Errorf("with 4 undelivered messages: %+v", g)
	}
	popSome(t, s, popRequest(c, 6))
	if g, _ := s.Inspect.Group("g"); g.OldestReady != 0 || g.OldestWaiting == 0 {
		t.Errorf("with all messages in flight: %+v", g)
	}
}

// The clients of a broadcasting group store their own offsets, so the broker reports no backlog.
func TestBroadcastingGroupHasNoBacklog(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	s.SetMembership(broadcasting{members{topics: []string{"orders"}}})
	ok(t, send(t, s, core.NewClient(addr, "remoting"), header("orders", "a", 0), "m"))
	if n, _ := backlog(t, s); n != 0 {
		t.Errorf("backlog = %d, want 0", n)
	}
}

type broadcasting struct{ members }

func (b broadcasting) Group(name string) (inspect.Group, bool) {
	g, online := b.members.Group(name)
	g.Model = "BROADCASTING"
	return g, online
}

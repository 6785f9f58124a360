package service

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Inspecting a queue that is consumed in order shows the message that blocks it and the client that holds that
// message.
func TestHeadOfAnOrderedQueue(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	sendOrders(t, s, c, 5)
	head := func() *inspect.Head {
		g, _ := s.Inspect.Group("g")
		for _, q := range g.Queues {
			if q.Topic == "orders" && q.QueueID == 0 {
				return q.Head
			}
		}
		return nil
	}
	if h := head(); h != nil {
		t.Errorf("before the group has consumed anything: %+v", h)
	}
	got := popSome(t, s, popRequest(c, 2, inOrder("a")))
	h := head()
	if h == nil || h.Offset != 0 || h.UniqKey != "IDt0" || h.Behind != 4 || h.Until == 0 || h.Since == 0 {
		t.Fatalf("popped: %+v", h)
	}
	ackAll(t, s, c, got)
	if h := head(); h != nil {
		t.Errorf("acknowledged: %+v", h)
	}
	queues := []locks.Queue{{Topic: "orders", Broker: s.store.Opts.Broker}}
	if held, err := s.LockQueues(context.Background(), "g", "c1", queues); err != nil || len(held) != 1 {
		t.Fatal(held, err)
	}
	if h := head(); h == nil || h.Offset != 2 || h.Client != "c1" || h.Behind != 2 {
		t.Errorf("locked: %+v", h)
	}
}

// An ordered queue counts as blocked since its offset last changed, not since the last commit. The official Go client
// commits its current offset every five seconds, and every ordered pop commits it too.
func TestOrderedQueueBlockedSince(t *testing.T) {
	for name, blocked := range map[string]func(t *testing.T, s *Service, c *core.Client){
		"offsets committed again": func(t *testing.T, s *Service, _ *core.Client) {
			queues := []locks.Queue{{Topic: "orders", Broker: s.store.Opts.Broker}}
			if _, err := s.LockQueues(context.Background(), "g", "c1", queues); err != nil {
				t.Fatal(err)
			}
			stored := make(chan *core.Error, 1)
			s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders", Client: "c1"},
				func(err *core.Error) { stored <- err })
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
		},
		"popped again": func(t *testing.T, s *Service, c *core.Client) {
			popSome(t, s, popRequest(c, 1, inOrder(fmt.Sprint(time.Now())), invisible(1000)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, vfs.NewMem(), "log")
				defer s.Close()
				c := core.NewClient(addr, "remoting")
				sendOrders(t, s, c, 3)
				start := time.Now()
				for range 20 {
					blocked(t, s, c)
					time.Sleep(5 * time.Second)
				}
				blocked(t, s, c)
				g, _ := s.Inspect.Group("g")
				i := slices.IndexFunc(g.Queues,
					func(q inspect.GroupQueue) bool { return q.Topic == "orders" && q.Head != nil })
				if i < 0 || time.UnixMilli(g.Queues[i].Head.Since).Sub(start).Abs() > time.Second {
					t.Errorf("blocked since %v: %+v", start, g.Queues)
				}
			})
		})
	}
}

// A replica's lag is -1 (unknown) if the leader has not heard from it, and always 0 for the leader itself. Operators
// wait for zero lag, so a dead replica must not report it.
func TestReplicaLag(t *testing.T) {
	leader := shard.Status{ID: 1, Lead: 1, Leads: true, Commit: 50, Peers: []shard.Peer{
		{ID: 1, Match: 52, State: shard.StateReplicating, Active: true},
		{ID: 2, Match: 40, State: shard.StateReplicating, Active: true}, {ID: 3, State: shard.StateProbing},
	}}
	follower := leader
	follower.ID, follower.Leads = 2, false
	ahead, behind, unreported := follower, follower, follower
	// In ahead, the follower has committed more than the leader's last report shows. In behind, the follower lags.
	ahead.Commit, behind.Commit, unreported.Peers = 90, 40, nil
	for name, x := range map[string]struct {
		st    shard.Status
		entry [3]uint64
		lag   [3]int64
	}{
		"the leader":                    {leader, [3]uint64{52, 40, 0}, [3]int64{0, 10, -1}},
		"a follower":                    {ahead, [3]uint64{90, 40, 0}, [3]int64{0, 12, -1}},
		"a follower far behind":         {behind, [3]uint64{52, 40, 0}, [3]int64{0, 12, -1}},
		"no report from the leader yet": {unreported, [3]uint64{50, 0, 0}, [3]int64{0, -1, -1}},
		"alone": {shard.Status{ID: 1, Lead: 1, Leads: true, Commit: 25}, [3]uint64{25, 0, 0},
			[3]int64{0, -1, -1}},
	} {
		for i := range x.entry {
			if m := inspectMember(uint64(i+1), &x.st); m.MatchIndex != x.entry[i] || m.LagEntries != x.lag[i] {
				t.Errorf("%s: replica %d has index %d, lag %d; want %d, %d", name, i+1, m.MatchIndex, m.LagEntries, x.entry[i],
					x.lag[i])
			}
		}
	}
}

// member is a fake membership in which every group has one consumer of topic, connected at since.
type member struct {
	core.NoClients
	topic string
	since time.Time
	kind  inspect.Member
}

func (m member) Group(name string) (inspect.Group, bool) {
	return inspect.Group{
		Name: name, Online: true, Consistent: true,
		Model: "CLUSTERING", Subscriptions: []inspect.Subscription{{Topic: m.topic}},
		Members: []inspect.Member{{ClientID: "c", ConnectedAt: m.since.UnixMilli(), Protocol: m.kind.Protocol, ConsumeType: m.kind.ConsumeType}},
	}, true
}

// A group is flagged for reading a FIFO topic out of order if it holds no queue locks, unless it is configured as ordered
// and has no remoting push consumer. Newly connected clients first get time to take the locks.
func TestUnorderedGroupOnFIFOTopicIsFlagged(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	for name, kind := range map[string]string{"orders": "FIFO", "mails": "NORMAL"} {
		topic := catalog.NewTopic(name, 1)
		topic.Attributes = map[string]string{"message.type": kind}
		if err := s.Admin.PutTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
	}
	push := inspect.Member{Protocol: "remoting", ConsumeType: "CONSUME_PASSIVELY"}
	pull, grpc := inspect.Member{Protocol: "remoting", ConsumeType: "CONSUME_ACTIVELY"}, inspect.Member{Protocol: "grpc"}
	kind := push
	check := func(what, topic string, since time.Duration, want ...string) {
		t.Helper()
		s.SetMembership(member{topic: topic, since: time.Now().Add(-since), kind: kind})
		if g, _ := s.Inspect.Group("billing"); !slices.Equal(g.Unordered, want) {
			t.Errorf("%s: got %v, want %v", what, g.Unordered, want)
		}
	}
	check("a client that just connected", "orders", time.Second)
	check("a normal topic", "mails", time.Hour)
	for _, kind = range []inspect.Member{push, pull} {
		check("a FIFO topic", "orders", time.Hour, "orders")
	}
	kind = grpc
	check("a group that its consumer makes ordered", "orders", time.Hour)
	unordered := catalog.NewGroup("billing")
	unordered.Attributes = map[string]string{catalog.StaysUnordered: "true"}
	if err := s.Admin.PutGroup(t.Context(), unordered); err != nil {
		t.Fatal(err)
	}
	check("a group that was made unordered", "orders", time.Hour, "orders")
	ordered := catalog.NewGroup("billing")
	ordered.ConsumeMessageOrderly = true
	if err := s.Admin.PutGroup(t.Context(), ordered); err != nil {
		t.Fatal(err)
	}
	for _, kind = range []inspect.Member{pull, grpc} {
		check("an ordered group", "orders", time.Hour)
	}
	kind = push
	check("an ordered group with a concurrent listener", "orders", time.Hour, "orders")
}

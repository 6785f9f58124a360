package service

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// subscribe announces a consumer of group g, and returns a function that disconnects it.
func subscribe(registry *group.Registry, id, kind, expression string) (leave func()) {
	conn, now := &quietConn{id}, time.Now().UnixMilli()
	registry.Connected(now, conn, group.Identity{Addr: id})
	data := group.ConsumerData{Group: "g", Model: "CLUSTERING",
		Subscriptions: []group.Subscription{{Topic: "orders", Type: kind, Expression: expression, Version: now}}}
	registry.Heartbeat(now, conn, group.Identity{ClientID: id, Addr: id}, &group.Heartbeat{ClientID: id, Consumers: []group.ConsumerData{data}})
	return func() { registry.Close(now, conn) }
}

// sendTagged sends n messages to the first queue of orders, with the tag refunded where wanted says so.
func sendTagged(t *testing.T, s *Service, n int, wanted func(i int) bool) {
	t.Helper()
	c := core.NewClient(addr, "remoting")
	for i := range n {
		tag := "paid"
		if wanted(i) {
			tag = "refunded"
		}
		ok(t, send(t, s, c, header("orders", tag, 0), "m"))
	}
}

func firstQueue(s *Service) inspect.GroupQueue {
	g, _ := s.Inspect.Group("g")
	return g.Queues[0]
}

func everyHundredth(i int) bool { return i%100 == 99 }

// For these 1,000 messages, Apache RocketMQ 5.5.0 reports a lag of 10.
func TestBacklogCountsSubscribedTags(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	members := group.New()
	s.SetMembership(members)
	sendTagged(t, s, 1000, everyHundredth)
	leave := subscribe(members, "c1", "TAG", "refunded || cancelled")
	commit(t, s, "g", 0)
	want := func(when string, lag, inFlight, filtered int64) {
		t.Helper()
		total, delivered := backlog(t, s)
		if q := firstQueue(s); total != lag || delivered != inFlight || q.Filtered != filtered || q.Estimated {
			t.Errorf("%s: %+v, want a backlog of %d, %d in flight and %d filtered", when, q, lag, inFlight, filtered)
		}
	}
	want("at first", 10, 0, 990)

	for name, other := range map[string][2]string{"other tags": {"TAG", "paid"}, "all tags": {"TAG", "*"}, "SQL": {"SQL92", "a = 1"}} {
		leaveToo := subscribe(members, "c2", other[0], other[1])
		want("with a second consumer of "+name, 1000, 0, 0)
		leaveToo()
	}
	leave()
	want("offline, and never seen pulling", 1000, 0, 0)

	leave = subscribe(members, "c1", "TAG", "refunded || cancelled")
	pullOnce(s, &PullRequest{Client: core.NewClient(addr, "remoting"), Group: "g", Topic: "orders", Offset: 300,
		SysFlag: PullSubscription, Subscription: "cancelled || refunded"}).Release()
	want("after a pull", 10, 3, 990)
	leave()
	want("scaled to zero", 10, 3, 990)

	commit(t, s, "g", 1000)
	sendTagged(t, s, 50, everyHundredth)
	want("with only other tags", 0, 0, 50)
	if g, _ := s.Inspect.Group("g"); g.OldestWaiting != 0 || g.OldestReady != 0 {
		t.Errorf("nothing waits, but the oldest messages are from %d and %d", g.OldestWaiting, g.OldestReady)
	}
	defer subscribe(members, "c1", "TAG", "paid")()
	pullOnce(s, &PullRequest{Client: core.NewClient(addr, "remoting"), Group: "g", Topic: "orders", Offset: 1000,
		SysFlag: PullSubscription, Subscription: "paid"}).Release()
	want("after a new subscription", 50, 0, 0)
}

func TestBacklogOfPopsCountsSubscribedTags(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	members := group.New()
	s.SetMembership(members)
	sendTagged(t, s, 1000, everyHundredth)
	defer subscribe(members, "c1", "TAG", "refunded")()
	c := core.NewClient(addr, "grpc")
	got := popSome(t, s, popRequest(c, 2, func(r *pop.Request) { r.Expression = "refunded" }))
	if n, inFlight := backlog(t, s); n != 10 || inFlight != 2 {
		t.Errorf("after the pop: backlog %d with %d in flight, want 10 and 2", n, inFlight)
	}
	ackAll(t, s, c, got)
	if n, inFlight := backlog(t, s); n != 8 || inFlight != 0 {
		t.Errorf("after the acks: backlog %d with %d in flight, want 8 and 0", n, inFlight)
	}
}

// An estimate must not hide a wanted message at the far end, and must become exact, wherever the group moves.
func TestLongBacklogIsEstimatedAndThenExact(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	members := group.New()
	s.SetMembership(members)
	const n = 2*maxTagRows + 777
	r := rand.New(rand.NewPCG(1, 2))
	wanted := make([]bool, n)
	for i := maxTagRows + 500; i < n; i++ {
		wanted[i] = r.IntN(300) == 0
	}
	sendTagged(t, s, n, func(i int) bool { return wanted[i] })
	defer subscribe(members, "c1", "TAG", "refunded")()
	commit(t, s, "g", 0)
	if q := firstQueue(s); !q.Estimated || q.Lag == 0 || q.Unsettled() != n {
		t.Fatalf("first count: %+v", q)
	}
	for at := int64(0); at < n; at += r.Int64N(5000) {
		commit(t, s, "g", at)
		var want int64
		for _, isWanted := range wanted[at:] {
			if isWanted {
				want++
			}
		}
		firstQueue(s)
		if q := firstQueue(s); q.Estimated || q.Lag != want || q.Unsettled() != n-at {
			t.Fatalf("from offset %d: %+v, want a backlog of %d", at, q, want)
		}
	}
}

// A consumer with assign names no topic in its heartbeats, so the declared tags may be those of another consumer or of the settings.
func TestBacklogFollowsPullsThatContradictTheDeclaredTags(t *testing.T) {
	for _, expression := range []string{"*", "paid"} {
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		members := group.New()
		s.SetMembership(members)
		sendTagged(t, s, 1000, everyHundredth)
		commit(t, s, "g", 0)
		defer subscribe(members, "c1", "TAG", "refunded")()
		for i, asked := range []string{"refunded", expression, expression} {
			pullOnce(s, &PullRequest{Client: core.NewClient(addr, "remoting"), Group: "g", Topic: "orders",
				SysFlag: PullSubscription, Subscription: asked}).Release()
			if q := firstQueue(s); i > 0 && q.Lag != 1000 {
				t.Errorf("after pull %d for %q: the backlog is %d, want 1000", i, asked, q.Lag)
			}
		}
	}
}

// An autoscaler must be able to keep a group at zero consumers after its subscription has changed.
func TestBacklogOfAnOfflineGroupFollowsItsNewTags(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	sendTagged(t, s, 1000, everyHundredth)
	commit(t, s, "g", 0)
	start := time.Now().Add(-time.Hour)
	for _, step := range []struct {
		after time.Duration
		tags  string
		lag   int64
	}{{0, "paid", 990}, {time.Second, "refunded", 1000}, {30 * time.Second, "refunded", 1000}, {2 * time.Minute, "refunded", 10}} {
		filter, _ := s.store.Filters.Of("TAG", step.tags)
		s.store.RecordPull(offset.Key{Group: "g", Topic: "orders"}, core.LastPull{Millis: start.Add(step.after).UnixMilli(), Filter: filter})
		if q := firstQueue(s); q.Lag != step.lag {
			t.Errorf("after %v: the backlog is %d, want %d", step.after, q.Lag, step.lag)
		}
	}
}

func TestTagsOfAnOfflineGroupSurviveARestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log")
	members := group.New()
	s.SetMembership(members)
	sendTagged(t, s, 1000, everyHundredth)
	leave := subscribe(members, "c1", "TAG", "refunded")
	pullOnce(s, &PullRequest{Client: core.NewClient(addr, "remoting"), Group: "g", Topic: "orders",
		SysFlag: PullSubscription, Subscription: "refunded"}).Release()
	commit(t, s, "g", 100)
	leave()
	backlog(t, s)
	s.Inspect.noteTags()
	noted := time.Now().UnixMilli()

	s = reopened(t, s, fs)
	if n, _ := backlog(t, s); n != 9 {
		t.Errorf("the backlog after a restart is %d, want 9", n)
	}
	// Another consumer has read on, with tags that this leader does not know.
	testenv.Await(t, "the next millisecond", func() error {
		if time.Now().UnixMilli() <= noted+1 {
			return errors.New("not yet")
		}
		return nil
	})
	commit(t, s, "g", 200)
	if n, _ := backlog(t, s); n != 800 {
		t.Errorf("the backlog after a later commit is %d, want 800", n)
	}
}

package service

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// wantObstacles checks the codes of the obstacles to a removal, each with its number of messages. The group g reads orders elsewhere.
func wantObstacles(t *testing.T, s *Service, want string) {
	t.Helper()
	r := &inspect.Removal{Now: time.Now(), Readers: map[string][]string{"orders": {"g"}}, Stored: s.StoredTopics()}
	var got []string
	for _, f := range s.Features() {
		for _, o := range f.ObstaclesTo(r) {
			got = append(got, strings.TrimSuffix(o.Code+":"+o.Values["messages"], ":"))
		}
	}
	if !slices.Equal(got, strings.Fields(want)) {
		t.Errorf("obstacles %q, want %q", got, want)
	}
}

func withOrders(t *testing.T, test func(t *testing.T, s *Service, c *core.Client), options ...func(*core.Options)) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log", options...)
		defer s.Close()
		setQueues(t, s, 4)
		if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
			t.Fatal(err)
		}
		test(t, s, core.NewClient(addr, "remoting"))
	})
}

func setQueues(t *testing.T, s *Service, n int32) {
	if err := s.Admin.PutTopic(t.Context(), catalog.NewTopic("orders", n)); err != nil {
		t.Fatal(err)
	}
}

func consumeUpTo(s *Service, queue int32, offset int64) {
	s.store.Shard.NoteOffset(&entry.Offset{Group: "g", Topic: "orders", QueueID: queue, Offset: offset, AtMicros: time.Now().UnixMicro()})
}

func TestRemovalCountsQueuesWithoutAnOffsetAndRemovedQueues(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		wantObstacles(t, s, "")
		for _, queue := range []int32{0, 0, 1, 3} {
			ok(t, send(t, s, c, header("orders", "a", queue), "x"))
		}
		consumeUpTo(s, 0, 1)
		setQueues(t, s, 2)
		wantObstacles(t, s, "unconsumed:3")
		setQueues(t, s, 4)
		for queue, end := range []int64{2, 1, 0, 1} {
			consumeUpTo(s, int32(queue), end)
		}
		setQueues(t, s, 2)
		wantObstacles(t, s, "")
		ok(t, send(t, s, c, header("unwanted", "a", 0), "x"))
		wantObstacles(t, s, "unread:1")
	})
}

func TestRemovalCountsOnlyUnacknowledgedPops(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		consumeUpTo(s, 0, 0)
		sendOrders(t, s, c, 5)
		got := popSome(t, s, popRequest(c, 5))
		ackAll(t, s, c, got[1:])
		wantObstacles(t, s, "unconsumed:1")
		ackAll(t, s, c, got[:1])
		wantObstacles(t, s, "")
	})
}

func TestRemovalNamesParkedMessages(t *testing.T) {
	oneCheck := func(o *core.Options) {
		o.Transactions = txn.DefaultSettings()
		o.Transactions.MaxAgeMillis = time.Minute.Milliseconds()
	}
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		sent := ok(t, send(t, s, c, header("orders", "a", 0), "x"))
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: sent.Position, DelayLevel: -1}))
		consumeUpTo(s, 0, 1)
		ok(t, send(t, s, c, headerWith("orders", "b", "TIMER_DELAY_SEC", "7200"), "x"))
		sendHalf(t, s, c, "c")
		wantObstacles(t, s, "scheduled:1 transactions-open:1 dead-letters:1")
		time.Sleep(10 * time.Minute)
		wantObstacles(t, s, "scheduled:1 dead-letters:1 unread:1") // the transaction was given up
	}, oneCheck)
}

func TestRemovalWaitsForTheDeduplicationWindow(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, _ func() int64) {
		ok(t, send(t, s, c, headerWith("orders", "a", "other", "1"), "no identity"))
		consumeUpTo(s, 0, 1)
		wantObstacles(t, s, "")
		ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1"), "x"))
		consumeUpTo(s, 0, 2)
		time.Sleep(59 * time.Second)
		wantObstacles(t, s, "dedup-window")
		time.Sleep(2 * time.Second)
		wantObstacles(t, s, "")
	})
}

// broadcasters is a broadcasting group with the given consumers online.
type broadcasters struct {
	core.NoClients
	ids         []string
	connectedAt int64
}

func (b broadcasters) Group(name string) (inspect.Group, bool) {
	if name != "g" {
		return inspect.Group{}, false
	}
	g := inspect.Group{Name: name, Model: "BROADCASTING", Online: len(b.ids) > 0}
	for _, id := range b.ids {
		g.Members = append(g.Members, inspect.Member{ClientID: id, ConnectedAt: b.connectedAt,
			Subscriptions: []inspect.Subscription{{Topic: "orders"}}})
	}
	return g, true
}

func TestRemovalFollowsEachBroadcastingConsumer(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		sendOrders(t, s, c, 5)
		s.SetRetired(true)
		pull := func(client string, from int64, n int32) {
			c.SetIdentity(core.Identity{ClientID: client})
			pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: from, MaxMessages: n})
		}
		s.SetMembership(broadcasters{})
		wantObstacles(t, s, "broadcast-offline broadcast-absent")
		s.SetMembership(broadcasters{ids: []string{"fast", "slow"}})
		pull("fast", 0, 5)
		wantObstacles(t, s, "broadcast-unknown")
		pull("slow", 0, 2)
		s.SetMembership(broadcasters{ids: []string{"fast"}})
		wantObstacles(t, s, "broadcast-behind:3")
		pull("slow", 5, 1)
		s.SetMembership(broadcasters{})
		wantObstacles(t, s, "")
	})
}

func TestRemovalRecognizesARestartedBroadcastingConsumer(t *testing.T) {
	for name, later := range map[string]struct {
		id   string
		from int64
		age  time.Duration // of its connection
		want string
	}{
		"it skips on the same host": {"10.0.0.1@2", 5, 0, "broadcast-behind:3"},
		"it resumes elsewhere":      {"10.0.0.2@1", 2, 0, ""},
		"it skips elsewhere":        {"10.0.0.2@1", 5, 0, "broadcast-behind:3"},
		"it ran beside the other":   {"10.0.0.1@2", 0, time.Minute, "broadcast-behind:3"},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
				sendOrders(t, s, c, 5)
				s.SetRetired(true)
				pull := func(client string, age time.Duration, from int64, n int32) {
					time.Sleep(time.Second)
					s.SetMembership(broadcasters{ids: []string{client}, connectedAt: time.Now().Add(-age).UnixMilli()})
					c.SetIdentity(core.Identity{ClientID: client})
					pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: from, MaxMessages: n})
				}
				pull("10.0.0.1@1", 0, 0, 2)
				pull(later.id, later.age, later.from, 5)
				wantObstacles(t, s, later.want)
				s.SetRetired(false)
				s.SetRetired(true)
				pull(later.id, 0, 5, 5)
				wantObstacles(t, s, "")
			})
		})
	}
}

func TestRemovalReadsAnyNumberOfResentLetters(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		const letters, limit = 5, 2
		for range letters {
			sent := ok(t, send(t, s, c, header("orders", "a", 0), "x"))
			ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: sent.Position, DelayLevel: -1}))
		}
		for offset, want := range []int{2, 2, 2, 1, 1, 0} { // beyond the limit, a second obstacle has the unknown rest
			if got := s.DeadLetters.notResent(&inspect.Removal{Stored: s.StoredTopics()}, limit); len(got) != want {
				t.Errorf("with %d resent: %+v", offset, got)
			}
			done := make(chan struct{})
			s.DeadLetters.Resend("g", int64(offset), false, "li", func(inspect.Resent, *core.Error) { close(done) })
			<-done
		}
	})
}

func TestRemovalRemembersABroadcastingGroupThatWentOffline(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		ok(t, send(t, s, c, header("prices", "a", 0), "x"))
		s.SetMembership(broadcasters{})
		wantObstacles(t, s, "unread:1 broadcast-absent")
		pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "prices"})
		wantObstacles(t, s, "broadcast-offline")
	})
}

func TestRemovalCountsLiteTopicsWithoutASubscriber(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		chats, agents := catalog.NewTopic("chats", 1), catalog.NewGroup("agents")
		chats.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}
		bind := func(attributes map[string]string) {
			agents.Attributes = attributes
			if err := s.Admin.PutGroup(t.Context(), agents); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Admin.PutTopic(t.Context(), chats); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"one", "one", "two"} {
			ok(t, send(t, s, c, headerWith("chats", "a", message.PropLiteTopic, name), "x"))
		}
		bind(map[string]string{lite.BindTopic: "chats"})
		wantObstacles(t, s, "unread:3")
		bind(map[string]string{lite.BindTopic: "chats", lite.Wildcard: "true"})
		wantObstacles(t, s, "unconsumed:3")
	})
}

func TestRemovalWaitsForATopicsOwnRetention(t *testing.T) {
	withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
		orders := catalog.NewTopic("orders", 4)
		orders.Attributes = map[string]string{catalog.KeepFor: "60000"}
		if err := s.Admin.PutTopic(t.Context(), orders); err != nil {
			t.Fatal(err)
		}
		wantObstacles(t, s, "")
		sendOrders(t, s, c, 2)
		time.Sleep(30 * time.Second)
		sendOrders(t, s, c, 1)
		consumeUpTo(s, 0, 3)
		wantObstacles(t, s, "topic-retention:3")
		time.Sleep(31 * time.Second)
		wantObstacles(t, s, "topic-retention:1")
		time.Sleep(30 * time.Second)
		wantObstacles(t, s, "")
	})
}

func TestRemovalIgnoresTagsThatAGroupRejects(t *testing.T) {
	type pulls = []PullRequest
	for name, c := range map[string]struct {
		pulls  pulls
		stored string
		want   string
	}{
		"no evidence":          {nil, "", "unconsumed:3"},
		"only other tags":      {pulls{{Subscription: "C || D"}, {Subscription: "D||C"}}, "", ""},
		"one of the tags":      {pulls{{Subscription: "A"}}, "A", "unconsumed:1"},
		"all tags":             {pulls{{Subscription: "*"}}, "", "unconsumed:3"},
		"the tags changed":     {pulls{{Subscription: "B"}, {Subscription: "C"}, {Subscription: "C"}}, "", "unconsumed:3"},
		"the queues disagree":  {pulls{{Subscription: "C"}, {Subscription: "B", QueueID: 1}}, "", "unconsumed:3"},
		"a consumer disagrees": {pulls{{Subscription: "C"}, {Subscription: "B"}}, "", "unconsumed:3"},
		"its settings differ":  {pulls{{Subscription: "C"}}, "B", "unconsumed:3"},
		"the client filters":   {pulls{{Subscription: "C", ByClient: true}}, "", "unconsumed:3"},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, func(t *testing.T, s *Service, client *core.Client) {
				g := catalog.NewGroup("g")
				if c.stored != "" {
					g.SubscriptionDataSet = []catalog.GroupSubscription{{Topic: "orders", Expression: c.stored}}
				}
				if err := s.Admin.PutGroup(t.Context(), g); err != nil {
					t.Fatal(err)
				}
				for _, p := range c.pulls {
					p.Client, p.Group, p.Topic = client, "g", "orders"
					pullOnce(s, &p)
				}
				for _, tag := range []string{"B", "A", "B"} {
					ok(t, send(t, s, client, header("orders", tag, 0), "x"))
				}
				wantObstacles(t, s, c.want)
			})
		})
	}
}

func TestRemovalIgnoresRejectedTagsOfPopsAndBroadcasts(t *testing.T) {
	for _, broadcasts := range []bool{false, true} {
		withOrders(t, func(t *testing.T, s *Service, c *core.Client) {
			s.SetRetired(true)
			consumeUpTo(s, 0, 0)
			for _, tag := range []string{"A", "B"} {
				ok(t, send(t, s, c, header("orders", tag, 0), "x"))
			}
			want := "unconsumed:2" // one is not acknowledged
			if broadcasts {
				s.SetMembership(broadcasters{})
				c.SetIdentity(core.Identity{ClientID: "one"})
				pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: "orders", Subscription: "A"})
				want = "broadcast-behind:1"
			} else {
				req := popRequest(c, 5)
				req.Expression = "A"
				popSome(t, s, req)
			}
			for _, tag := range []string{"B", "A", "B"} {
				ok(t, send(t, s, c, header("orders", tag, 0), "x"))
			}
			wantObstacles(t, s, want)
		})
	}
}

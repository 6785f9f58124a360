package service

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// release is a broker whose group g reads the one queue of orders, with members that subscribe differently.
type release struct {
	*Service
	t        *testing.T
	disk     *vfs.Mem
	registry *group.Registry
}

type instance struct {
	r                *release
	conn             *quietConn
	client           *core.Client
	kind, expression string
	offset           int64
}

func withRelease(t *testing.T, test func(*testing.T, *release)) {
	synctest.Test(t, func(t *testing.T) {
		r := &release{t: t, disk: vfs.NewMem(), registry: group.New()}
		r.start()
		defer func() { r.Close() }()
		setQueues(t, r.Service, 1)
		if err := r.Admin.EnsureConsumerGroup(t.Context(), "g"); err != nil {
			t.Fatal(err)
		}
		test(t, r)
	})
}

func (r *release) start() {
	r.Service = open(r.t, r.disk, "log", shortDelays)
	r.SetMembership(r.registry)
}

// join adds a member. An expression with a quote is SQL92.
func (r *release) join(id, protocol, expression string) *instance {
	m := &instance{r: r, conn: &quietConn{id}, client: core.NewClient(addr, protocol), kind: core.ExpressionTag, expression: expression}
	if slices.Contains([]byte(expression), '\'') {
		m.kind = core.ExpressionSQL
	}
	m.client.SetIdentity(core.Identity{ClientID: id})
	subs := []group.Subscription{{Topic: "orders", Type: m.kind, Expression: expression}, {Topic: RetryPrefix + "g", Expression: "*"}}
	now, identity := time.Now().UnixMilli(), group.Identity{ClientID: id, Addr: id, Protocol: protocol}
	r.registry.Connected(now, m.conn, identity)
	r.registry.Heartbeat(now, m.conn, identity, &group.Heartbeat{ClientID: id, Consumers: []group.ConsumerData{
		{Group: "g", Model: "CLUSTERING", ConsumeType: consumesByPush, Subscriptions: subs}}})
	if protocol == "remoting" {
		m.offset, _ = r.Offsets.QueryFor(m.client, "g", "orders", 0, true)
	}
	return m
}

func (m *instance) leave() { m.r.registry.Close(time.Now().UnixMilli(), m.conn) }

// send sends a message for each tag, with the tag as its body.
func (r *release) send(tags ...string) {
	for _, tag := range tags {
		ok(r.t, send(r.t, r.Service, core.NewClient(addr, "remoting"), header("orders", tag, 0), tag))
	}
}

func (m *instance) pullFrom(topic string, offset int64) *PullResult {
	req := &PullRequest{Client: m.client, Group: "g", Topic: topic, Offset: offset, SysFlag: PullSuspend, SuspendMillis: 500, Subscription: "*"}
	if topic == "orders" {
		req.ExpressionType, req.Subscription = m.kind, m.expression
	}
	return pullOnce(m.r.Service, req)
}

// pulls checks the bodies of the next pull.
func (m *instance) pulls(want ...string) {
	m.r.t.Helper()
	result := m.pullFrom("orders", m.offset)
	if got := messages(m.r.t, result); !slices.Equal(got, want) || result.Code == core.CodePullOffsetMoved {
		m.r.t.Fatalf("%s pulls %q (%s), want %q", m.client.Name(), got, result.Remark, want)
	}
	m.offset = result.NextBegin
}

func (m *instance) isMovedTo(want int64) {
	m.r.t.Helper()
	if result := m.pullFrom("orders", m.offset); result.Code != core.CodePullOffsetMoved || result.NextBegin != want {
		m.r.t.Fatalf("%s gets code %d and offset %d, want to be moved to %d", m.client.Name(), result.Code, result.NextBegin, want)
	}
	m.offset = want
}

func (m *instance) commit() {
	m.r.Offsets.CommitFrom(m.client, entry.Offset{Group: "g", Topic: "orders", Offset: m.offset, Client: m.client.Name()}, nil)
}

func (r *release) expectOffset(want int64) {
	r.t.Helper()
	if got := committedAt(r.Service, "orders", 0); got != want {
		r.t.Fatalf("the group's offset is %d, want %d", got, want)
	}
}

// expectOrphans checks the bodies and reasons of the dead letters.
func (r *release) expectOrphans(want ...string) {
	r.t.Helper()
	result := pullOnce(r.Service, &PullRequest{Group: ToolsGroup, Topic: DeadPrefix + "g", Subscription: "*"})
	if got := messages(r.t, result); !slices.Equal(got, want) {
		r.t.Fatalf("the dead letters are %q, want %q", got, want)
	}
	if len(want) == 0 {
		return
	}
	if v, _ := message.First(result.Body); text(v.Properties(), message.PropDeadReason) != message.DeadUnsubscribed {
		r.t.Errorf("the reason is %q", text(v.Properties(), message.PropDeadReason))
	}
}

func TestEachMemberPullsWhatItSubscribesTo(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		r.send("packed")
		old.pulls("packed")
		next := r.join("new", "remoting", "TAGS = 'shipped'")
		if peers := r.registry.Peers("g", "new"); !slices.Equal(peers, []string{"new"}) {
			t.Errorf("the new member divides the queues among %q", peers)
		}
		r.send("shipped", "other", "packed", "shipped")
		old.pulls("packed")
		old.commit()
		r.expectOffset(1)
		next.pulls("shipped", "shipped")
		next.commit()
		r.expectOffset(5)

		old.leave()
		next.pulls()
		r.send("packed", "shipped")
		next.pulls("shipped")
		next.commit()
		r.expectOffset(7)
		if n := r.Offsets.shares.count.Load(); n > 0 {
			t.Errorf("%d queues are still shared after the release", n)
		}
	})
}

func TestWhatAMemberLeavesUnfinishedGoesToAnotherOrBecomesADeadLetter(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "paid || packed")
		old.pulls()
		next := r.join("new", "remoting", "paid || shipped")
		r.send("packed", "paid", "shipped")
		old.pulls("packed", "paid")
		next.pulls("shipped")
		next.commit()
		old.leave()
		next.isMovedTo(1)
		next.pulls("paid")
		next.commit()
		r.expectOffset(0)
		r.expectOrphans()
		time.Sleep(31 * time.Second)
		next.pulls()
		r.expectOrphans("packed")
		r.expectOffset(3)
	})
}

func TestASharedQueueSurvivesARestart(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "paid")
		old.pulls()
		next := r.join("new", "remoting", "paid || shipped")
		r.send("shipped", "shipped")
		old.pulls()
		r.Close()
		saved := r.registry.Snapshot(time.Now().UnixMilli())
		r.registry = group.New()
		r.registry.Restore(time.Now().UnixMilli(), saved)
		r.start()
		old.pulls()
		old.commit()
		r.expectOffset(0)
		next.pulls("shipped", "shipped")
	})
}

func TestARetryIsPulledByAMemberThatSubscribesToIt(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "paid")
		old.pulls()
		next := r.join("new", "remoting", "paid || shipped")
		r.Offsets.QueryFor(old.client, "g", RetryPrefix+"g", 0, true)
		old.pullFrom(RetryPrefix+"g", 0)
		failed := ok(t, send(t, r.Service, old.client, header("orders", "shipped", 0), "shipped"))
		ok(t, sendBack(t, r.Service, next.client, SendBackRequest{Group: "g", Position: failed.Position, MaxReconsumeTimes: -1}))
		time.Sleep(time.Minute)
		toOld, toNew := messages(t, old.pullFrom(RetryPrefix+"g", 0)), messages(t, next.pullFrom(RetryPrefix+"g", 0))
		if len(toOld) > 0 || !slices.Equal(toNew, []string{"shipped"}) {
			t.Errorf("the old member gets %q, and the new one %q", toOld, toNew)
		}
	})
}

func TestOrderedMembersTakeTurns(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		old.pulls()
		next := r.join("new", "remoting", "shipped")
		r.join("new too", "remoting", "shipped")
		queues := []locks.Queue{{Topic: "orders", Broker: "broker-a"}}
		locks := func(id string) bool {
			held, _ := r.LockQueues(t.Context(), "g", id, queues)
			return slices.Equal(held, queues)
		}
		if !locks("old") || !locks("new") || locks("new too") {
			t.Fatal("want one lock for each cohort")
		}
		r.send("packed", "shipped", "packed")
		next.pulls()
		old.pulls("packed")
		next.pulls()
		old.commit()
		old.pulls()
		next.pulls("shipped")
		next.commit()
		old.pulls("packed")

		r.UnlockQueues(t.Context(), "g", "old", queues)
		old.leave()
		if locks("new too") {
			t.Error("a sibling of the reader gets the lock that the other cohort has released")
		}
		if r.UnlockQueues(t.Context(), "g", "new", queues); !locks("new too") {
			t.Error("the side lock was not released")
		}
	})
}

// pops checks the bodies of a pop that waits for up to a second, and returns the messages.
func (m *instance) pops(change func(*pop.Request), want ...string) []received {
	m.r.t.Helper()
	result := popOnce(m.r.Service, popRequest(m.client, 32, longPoll(1000), change, func(r *pop.Request) {
		r.ExpressionType, r.Expression = m.kind, m.expression
	}))
	var got []received
	if result.Messages > 0 {
		got = withReceipts(m.r.t, result)
	}
	if !slices.Equal(bodiesOf(got), want) {
		m.r.t.Fatalf("%s pops %q (%s), want %q", m.client.Name(), bodiesOf(got), result.Remark, want)
	}
	return got
}

func anyOrder(*pop.Request) {}

func TestAPopLeavesAMessageToItsSubscriber(t *testing.T) {
	for name, mode := range map[string]func(*pop.Request){"unordered": anyOrder, "ordered": inOrder(""), "by key": inOrder("")} {
		t.Run(name, func(t *testing.T) {
			withRelease(t, func(t *testing.T, r *release) {
				if g := catalog.NewGroup("g"); name == "by key" {
					g.ConsumeMessageOrderly, g.Attributes = true, map[string]string{catalog.OrderByKey: "true"}
					r.Admin.PutGroup(t.Context(), g)
				}
				old, next := r.join("old", "grpc", "packed"), r.join("new", "grpc", "TAGS = 'shipped'")
				r.send("other", "packed", "shipped", "packed")
				ackAll(t, r.Service, old.client, old.pops(mode, "packed"))
				old.pops(mode)
				ackAll(t, r.Service, next.client, next.pops(mode, "shipped"))
				old.pops(mode, "packed")
			})
		})
	}
}

func TestAMemberThatDoesNotPopHoldsBackNoOther(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		busy, idle := r.join("busy", "grpc", "paid"), r.join("idle", "grpc", "trial")
		r.send("trial", "trial", "paid")
		busy.pops(anyOrder)
		time.Sleep(5 * time.Second)
		busy.pops(anyOrder, "paid")
		for range 300 { // more often than the group has retries
			busy.pops(anyOrder)
		}
		time.Sleep(11 * time.Second)
		if got := idle.pops(anyOrder, "trial", "trial"); got[0].v.ReconsumeTimes() != 0 {
			t.Errorf("the first delivery counts as retry %d", got[0].v.ReconsumeTimes())
		}
	})
}

func TestAPoppedMessageWhoseSubscriberHasLeftBecomesADeadLetter(t *testing.T) {
	for name, mode := range map[string]func(*pop.Request){"unordered": anyOrder, "ordered": inOrder("")} {
		t.Run(name, func(t *testing.T) {
			withRelease(t, func(t *testing.T, r *release) {
				old, next := r.join("old", "grpc", "packed"), r.join("new", "grpc", "shipped")
				r.send("packed")
				next.pops(mode)
				old.leave()
				next.pops(mode)
				r.send("packed") // nobody has subscribed to this one
				for range 45 {
					next.pops(mode)
				}
				r.expectOrphans("packed")
				r.send("shipped")
				next.pops(mode, "shipped")
			})
		})
	}
}

func TestAMessageFromBeforeTheReleaseIsKeptToo(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		r.send("packed", "other")
		old.pulls("packed")
		next := r.join("new", "remoting", "shipped")
		next.pulls()
		old.leave()
		next.pulls()
		time.Sleep(31 * time.Second)
		next.pulls()
		r.expectOrphans("packed")
	})
}

func TestASeekSkipsOrRepeatsWithoutLosingAnotherMembersMessages(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		old.pulls()
		next := r.join("new", "remoting", "shipped")
		seek := func(to int64) []string {
			return messages(t, pullOnce(r.Service, &PullRequest{Client: old.client, Group: "g", Topic: "orders", Offset: to,
				SysFlag: pullLite | PullSubscription, Subscription: "packed"}))
		}
		r.send("shipped", "packed", "packed")
		if forward, back := seek(2), seek(1); len(forward) != 1 || len(back) != 2 {
			t.Errorf("a seek to 2 returns %q, and then one to 1 %q", forward, back)
		}
		next.pulls("shipped")
	})
}

func TestAResetMovesEveryMemberThatHoldsMessages(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		old.pulls()
		next := r.join("new", "remoting", "shipped")
		r.send("packed")
		old.pulls("packed")
		if _, err := r.Offsets.Reset(ResetRequest{Group: "g", Topic: "orders", QueueID: 0, Offset: 1}); err != nil {
			t.Fatal(err)
		}
		next.isMovedTo(1)
		old.isMovedTo(1)
	})
}

func TestAConsumerInNoCohortIsServedAfterTheMembersHaveLeft(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old := r.join("old", "remoting", "packed")
		old.pulls()
		next := r.join("new", "remoting", "shipped")
		next.pulls()
		old.leave()
		next.leave()
		r.send("packed")
		heartbeat(r.registry, group.ConsumerData{}) // as a lite pull consumer with assigned queues
		assigned := &instance{r: r, client: core.NewClient(addr, "remoting"), expression: "*"}
		assigned.client.SetIdentity(core.Identity{ClientID: "c"})
		assigned.pulls("packed")
		assigned.commit()
		r.expectOffset(1)
	})
}

func TestAPopWithoutAHeartbeatFiltersOutNothingOfTheMembers(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old, next := r.join("old", "remoting", "packed"), r.join("new", "remoting", "shipped")
		old.client = core.NewClient(addr, "remoting")
		r.send("shipped")
		old.pops(anyOrder)
		next.pops(anyOrder, "shipped")
	})
}

func TestWhatIsSentWhileTheWholeGroupIsAwayIsNotKeptForAMember(t *testing.T) {
	withRelease(t, func(t *testing.T, r *release) {
		old, next := r.join("old", "grpc", "*"), r.join("new", "grpc", "shipped")
		next.pops(anyOrder)
		old.leave()
		time.Sleep(time.Hour)
		r.send("packed", "shipped")
		next.pops(anyOrder, "shipped")
		r.expectOrphans()
	})
}

package service

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func groupLag(t *testing.T, s *Service, group string) inspect.GroupLag {
	t.Helper()
	for _, st := range s.Inspect.GroupLags() {
		if st.Name == group {
			return st
		}
	}
	t.Fatalf("no group %s", group)
	return inspect.GroupLag{}
}

// A group's lag reports when retention will delete its oldest unconsumed message, and later how many were deleted.
func TestLagReportsDeletedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.SegmentBytes, o.RetentionAge = 64<<10, time.Hour })
		defer s.Close()
		c, start := core.NewClient(addr, "remoting"), time.Now()
		ok(t, send(t, s, c, header("orders", "a", 0), "read"))
		s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders", Offset: 1}, func(*core.Error) {})
		ok(t, send(t, s, c, header("orders", "b", 0), "unread"))
		if st := groupLag(t, s, "g"); st.DeletesAt != 0 || st.Deleted != 0 || !st.Leads || st.LagMessages != 1 {
			t.Errorf("while the message is in the active segment: %+v", st)
		}
		time.Sleep(time.Minute)
		for len(s.store.Shard.Log().Segments()) < 3 {
			ok(t, send(t, s, c, header("other", "x", 0), strings.Repeat("x", 4000)))
		}
		want := start.Add(time.Minute + time.Hour)
		if at := time.UnixMilli(groupLag(t, s, "g").DeletesAt); at.Before(want) || at.After(want.Add(time.Minute)) {
			t.Errorf("deleted at %v, want %v", at, want)
		}
		time.Sleep(time.Until(want.Add(5 * time.Minute)))
		if st := groupLag(t, s, "g"); st.Deleted != 1 || st.LagMessages != 0 {
			t.Errorf("after retention: %+v", st)
		}
	})
}

// When retention deletes unconsumed messages of lite topics, each group that has offsets in those topics gets a single
// event for all of them. The deleted messages leave its backlog.
func TestLagReportsDeletedLiteMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var events []string
		s := open(t, vfs.NewMem(), "log", func(o *core.Options) {
			o.SegmentBytes, o.RetentionAge = 64<<10, time.Hour
			o.OnEvent = func(e journal.Event) {
				mu.Lock()
				defer mu.Unlock()
				if d := e.Detail; d["code"] == journal.UnreadLiteDeleted {
					events = append(events, fmt.Sprintf("%s %s %s %s messages of %s lite topics%s", e.Topic, e.Group,
						d["broker"], d["messages"], d["liteTopics"], d["atLeast"]))
				}
			}
		})
		defer s.Close()
		chats, agents := catalog.NewTopic("chats", 4), catalog.NewGroup("agents")
		chats.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}
		agents.Attributes = map[string]string{lite.BindTopic: "chats"}
		if s.Admin.PutTopic(t.Context(), chats) != nil || s.Admin.PutGroup(t.Context(), agents) != nil {
			t.Fatal("cannot create the topic or the group")
		}
		c := core.NewClient(addr, "grpc")
		sendLite := func(name string, n int) (r Result) {
			for range n {
				h := header("chats", "a", 0)
				h.Properties = message.AppendProperty(h.Properties, message.PropLiteTopic, name)
				r = ok(t, send(t, s, c, h, "hello"))
			}
			return r
		}
		consumed := func(r Result, offset int64) {
			s.Offsets.Commit(entry.Offset{Group: "agents", Topic: "chats", QueueID: r.QueueID, Offset: offset},
				func(*core.Error) {})
		}
		consumed(sendLite("anna", 3), 1)
		consumed(sendLite("ben", 2), 0)
		consumed(sendLite("carl", 4), 4)
		sendLite("nobody", 1)
		fill := func() {
			time.Sleep(time.Minute)
			for n := len(s.store.Shard.Log().Segments()); len(s.store.Shard.Log().Segments()) < n+2; {
				ok(t, send(t, s, c, header("other", "x", 0), strings.Repeat("x", 4000)))
			}
		}
		fill()
		sendLite("anna", 2)
		time.Sleep(30 * time.Minute)
		fill()
		expect := func(lag, deleted int64, want ...string) {
			t.Helper()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(events, want) {
				t.Errorf("got events %q, want %q", events, want)
			}
			if st := groupLag(t, s, "agents"); st.Deleted != deleted || st.LagMessages != lag {
				t.Errorf("backlog %d and %d deleted, want %d and %d", st.LagMessages, st.Deleted, lag, deleted)
			}
		}
		expect(6, 0)
		time.Sleep(32 * time.Minute)
		first := "chats agents broker-a 4 messages of 2 lite topics"
		expect(2, 4, first)
		time.Sleep(time.Hour)
		expect(0, 6, first,
			"chats agents broker-a 2 messages of 1 lite topics")
	})
}

// A group's dead-letter list reports the same deletion time for the oldest dead letter as the metric does.
func TestDeadLetterDeletionTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.SegmentBytes, o.RetentionAge = 64<<10, time.Hour })
		defer s.Close()
		c, start := core.NewClient(addr, "remoting"), time.Now()
		if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
			t.Fatal(err)
		}
		r := ok(t, send(t, s, c, header("orders", "a", 0), "poison"))
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
		if l, err := s.DeadLetters.List("g", 0, 1); err != nil || len(l.Letters) != 1 || l.DeletesAt != 0 {
			t.Errorf("while the dead letter is in the active segment: %+v %v", l, err)
		}
		time.Sleep(time.Minute)
		for len(s.store.Shard.Log().Segments()) < 3 {
			ok(t, send(t, s, c, header("other", "x", 0), strings.Repeat("x", 4000)))
		}
		l, err := s.DeadLetters.List("g", 0, 0)
		want := start.Add(time.Minute + time.Hour)
		at := time.UnixMilli(l.DeletesAt)
		if err != nil || at.Before(want) || at.After(want.Add(time.Minute)) ||
			l.DeletesAt != groupLag(t, s, "g").Dead[0].DeletesAt {
			t.Errorf("deleted at %v, want %v: %v", at, want, err)
		}
	})
}

// members is a fake membership in which every group is online and subscribes to topics.
type members struct {
	core.NoClients
	topics []string
}

func (m members) Group(name string) (g inspect.Group, online bool) {
	g.Name, g.Online, g.Consistent = name, true, true
	for _, t := range m.topics {
		g.Subscriptions = append(g.Subscriptions, inspect.Subscription{Topic: t})
	}
	return g, true
}

// A topic that an online group no longer subscribes to does not count toward its backlog, but the retry topic still
// does. An offline group's subscriptions are unknown, so all its topics count.
func TestBacklogExcludesUnsubscribedTopics(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"old", "orders", "%RETRY%g"} {
		ok(t, send(t, s, c, header(topic, "a", 0), "waits"))
		s.Offsets.Commit(entry.Offset{Group: "g", Topic: topic}, func(*core.Error) {})
	}
	if st := groupLag(t, s, "g"); st.LagMessages != 3 {
		t.Errorf("offline: %+v", st)
	}
	s.SetMembership(members{topics: []string{"orders"}})
	if st := groupLag(t, s, "g"); st.LagMessages != 2 {
		t.Errorf("online: %+v", st)
	}
	if g, _ := s.Inspect.Group("g"); g.LagMessages != 2 ||
		!slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Topic == "old" && q.Unsubscribed }) {
		t.Errorf("the console must show the same backlog as the metrics, and still list the old topic: %+v", g)
	}
}

func TestDeadLettersAreCounted(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders"}, func(*core.Error) {})
	r := ok(t, send(t, s, c, headerWith("orders", "a"), "poison"))
	if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if d := groupLag(t, s, "g").Dead; len(d) != 1 || d[0] != (inspect.Dead{Broker: "broker-a", Windowed: true}) {
		t.Errorf("before the first dead letter: %+v", d)
	}
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	if d := groupLag(t, s, "g").Dead[0]; d.Total != 1 || d.Kept != 1 || d.Recent != 1 || d.Latest != 1 {
		t.Errorf("%+v", d)
	}
	if d := s.Inspect.dead("g", time.Now().Add(10*time.Minute)); d.Recent != 1 || d.Latest != 0 {
		t.Errorf("ten minutes later: %+v", d)
	}
}

// A group is idle since its last ack, or since its consumers connected if that is later. Deliveries and commits that
// repeat the same offset do not count as acks.
func TestGroupIdleSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		c := core.NewClient(addr, "remoting")
		sendOrders(t, s, c, 5)
		idle := func(what string, want time.Time) {
			t.Helper()
			if got := time.UnixMilli(groupLag(t, s, "g").IdleSince); got.Sub(want).Abs() > time.Second {
				t.Errorf("%s: idle since %v, want %v", what, got, want)
			}
		}
		commit := func(at int64) {
			stored := make(chan *core.Error, 1)
			s.Offsets.Commit(entry.Offset{Group: "g", Topic: "orders", Offset: at, Client: "c"},
				func(err *core.Error) { stored <- err })
			if err := <-stored; err != nil {
				t.Fatal(err)
			}
		}
		commit(0)
		if at := groupLag(t, s, "g").IdleSince; at != 0 {
			t.Errorf("IdleSince without consumers = %d, want 0", at)
		}
		time.Sleep(time.Hour)
		connected := time.Now()
		s.SetMembership(member{topic: "orders", since: connected})
		idle("consumer just connected", connected)
		time.Sleep(time.Minute)
		commit(0)
		idle("same offset committed again", connected)
		commit(1)
		moved := time.Now()
		time.Sleep(time.Minute)
		commit(1)
		idle("offset advanced", moved)
		got := popSome(t, s, popRequest(c, 2, invisible(1000)))
		time.Sleep(time.Minute)
		idle("messages delivered and their leases expired", moved)
		ackAll(t, s, c, got)
		idle("late ack", time.Now())
	})
}

package service

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

type quietConn struct{ id string }

func (*quietConn) Notify(string) {}

// Whatever happens to groups, topics and consumers, the snapshot agrees with a fresh count.
func TestSnapshotMatchesAFreshCount(t *testing.T) {
	for seed := range uint64(testenv.Size(2, 10, 300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { changeAndCompare(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func changeAndCompare(t *testing.T, r *rand.Rand) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.SegmentBytes, o.RetentionBytes = 64<<10, 192<<10 })
	defer s.Close()
	registry, c := group.New(), core.NewClient(addr, "remoting")
	s.SetMembership(registry)
	conns := []*quietConn{{"a"}, {"b"}, {"a"}}
	var popped []received
	for step := range 400 {
		name, topic, queueID := fmt.Sprint("g", r.IntN(4)), fmt.Sprint("t", r.IntN(3)), r.Int32N(2)
		conn, now := conns[r.IntN(len(conns))], time.Now().UnixMilli()
		var end int64
		if q, err := s.store.Queue(topic, queueID); err == nil {
			_, end, _ = q.Bounds()
		}
		action := r.IntN(20)
		switch action {
		case 0, 1, 2, 3:
			send(t, s, c, header(topic, []string{"a", "b"}[step%2], queueID), strings.Repeat("x", r.IntN(12_000)))
		case 4, 5:
			s.Offsets.Commit(entry.Offset{Group: name, Topic: topic, QueueID: queueID, Offset: max(0, end-r.Int64N(2)), Client: conn.id}, nil)
		case 6:
			pullOnce(s, &PullRequest{Client: c, Group: name, Topic: topic, QueueID: queueID, Offset: r.Int64N(end + 1)})
		case 7:
			a := popOnce(s, popRequest(c, 2, invisible(20_000), func(p *pop.Request) { p.Group, p.Topic = name, topic }))
			if a.Code == core.CodeSuccess {
				popped = append(popped, withReceipts(t, a)...)
				a.Release()
			}
		case 8:
			if len(popped) > 0 {
				_ = ackOne(s, popped[len(popped)-1].ack(c)) // its lease may have expired
				popped = popped[:len(popped)-1]
			}
		case 9:
			sent := send(t, s, c, header(topic, "a", 0), "fails")
			sendBack(t, s, c, SendBackRequest{Group: name, Position: sent.Position, DelayLevel: r.Int32N(3) - 1, MaxReconsumeTimes: -1})
		case 10, 11:
			if !slices.ContainsFunc(registry.Clients(), func(k inspect.Client) bool { return k.Addr == fmt.Sprintf("%p", conn) }) {
				registry.Connected(now, conn, group.Identity{Addr: fmt.Sprintf("%p", conn)})
			}
			data := group.ConsumerData{Group: name, Model: []string{"CLUSTERING", "CLUSTERING", "BROADCASTING"}[r.IntN(3)],
				Subscriptions: []group.Subscription{{Topic: topic, Expression: []string{"*", "a"}[r.IntN(2)], Version: now}}}
			for range 2 {
				registry.Heartbeat(now, conn, group.Identity{ClientID: conn.id, Addr: fmt.Sprintf("%p", conn)},
					&group.Heartbeat{ClientID: conn.id, Consumers: []group.ConsumerData{data}})
			}
		case 12:
			registry.Close(now, conn)
		case 13:
			registry.Unregister(now, conn, conn.id, "", name)
		case 14:
			settings := catalog.NewTopic(topic, 1+r.Int32N(3))
			settings.Attributes = []map[string]string{nil, {catalog.KeepFor: "10000"}, {catalog.MessageType: "FIFO"}}[r.IntN(3)]
			_ = s.Admin.PutTopic(t.Context(), settings)
		case 15:
			settings := catalog.NewGroup(name)
			settings.ConsumeEnable = r.IntN(4) > 0
			_ = s.Admin.PutGroup(t.Context(), settings)
		case 16:
			_, _ = s.Offsets.Reset(ResetRequest{Group: name, Topic: topic, QueueID: -1, Millis: -r.Int64N(2)})
		case 17:
			if r.IntN(2) == 0 {
				_ = s.Admin.DeleteGroup(t.Context(), name)
			} else {
				_ = s.Admin.DeleteTopic(t.Context(), topic)
			}
		default:
			time.Sleep([]time.Duration{time.Second, time.Second, 15 * time.Second, 70 * time.Second}[r.IntN(4)])
		}
		if step == 300 {
			time.Sleep(inspect.ActiveFor)
		}
		synctest.Wait()
		if err := compareSnapshot(s.Inspect); err != nil {
			t.Fatalf("after step %d, action %d with %s and %s: %v", step, action, name, topic, err)
		}
	}
}

func compareSnapshot(s *Inspect) error {
	var lag int64
	var listed []inspect.Group
	notable, active := map[string]inspect.Group{}, map[string]bool{}
	for _, g := range s.NotableGroups(nil) {
		notable[g.Name] = g
	}
	for _, g := range s.ActiveGroupLags() {
		active[g.Name] = true
	}
	for _, name := range s.GroupNames() {
		g, _ := s.Group(name)
		g.Waiting = nil // reported only for a single group
		lag += g.LagMessages
		needsReport := g.LagMessages > 0 || g.Online && !g.Consistent || len(g.SharedIDs)+len(g.Unordered) > 0 || s.dead(name, time.Now()).Total > 0
		got, found := notable[name]
		if needsReport && (!found || !active[name]) {
			return fmt.Errorf("the snapshot does not report %+v", g)
		}
		if found && !reflect.DeepEqual(withoutIdlePulls(got), withoutIdlePulls(g)) {
			return fmt.Errorf("the snapshot has\n%+v, want\n%+v", got, g)
		}
		g.Queues = nil
		listed = append(listed, g)
	}
	if got := s.Groups(); !reflect.DeepEqual(got, listed) {
		return fmt.Errorf("Groups() =\n%+v, want\n%+v", got, listed)
	}
	if got := s.Backlog(); got != lag {
		return fmt.Errorf("Backlog() = %d, want %d", got, lag)
	}
	return nil
}

// withoutIdlePulls clears what the empty polls of a group without a backlog change, which the snapshot does not follow.
func withoutIdlePulls(g inspect.Group) inspect.Group {
	g.Queues = slices.Clone(g.Queues)
	for i := range g.Queues {
		if q := &g.Queues[i]; g.LagMessages == 0 {
			q.LastPull, q.LastPullOff, q.Next, q.Client = 0, 0, 0, ""
		}
	}
	return g
}

// countingMembers counts how often groups are described.
type countingMembers struct {
	core.NoClients
	described map[string]int
}

func (m countingMembers) Group(name string) (inspect.Group, bool) {
	m.described[name]++
	return inspect.Group{}, false
}

// The readers that run on a timer do not touch a group to which nothing has happened.
func TestIdleGroupsAreNotExamined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		c, members := core.NewClient(addr, "remoting"), countingMembers{described: map[string]int{}}
		s.SetMembership(members)
		for _, name := range []string{"busy", "idle"} {
			ok(t, send(t, s, c, header(name, "a", 0), "first"))
			s.Offsets.Commit(entry.Offset{Group: name, Topic: name, Offset: 1}, nil)
		}
		time.Sleep(inspect.ActiveFor + time.Second)
		s.Inspect.Backlog()
		clear(members.described)

		ok(t, send(t, s, c, header("busy", "a", 0), "second"))
		s.Offsets.Commit(entry.Offset{Group: "idle", Topic: "idle", Offset: 1}, nil)
		if lag, notable, active := s.Inspect.Backlog(), s.Inspect.NotableGroups(nil), s.Inspect.ActiveGroupLags(); lag != 1 ||
			len(notable) != 1 || len(active) != 1 {
			t.Errorf("got a backlog of %d, %+v and %+v, want one message of the busy group", lag, notable, active)
		}
		if len(members.described) != 1 {
			t.Errorf("examined %v, want only the busy group", members.described)
		}
	})
}

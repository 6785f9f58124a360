package shard

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// dedupGroup is one of two broker groups that deduplicate the topic orders. It is its leader's Siblings.
type dedupGroup struct {
	*trio
	s       *Stepper // the leader
	other   *dedupGroup
	delay   time.Duration // of its messages to the other group, in whole ticks
	transit map[time.Time][]peerMessage
}

func newDedupGroups(t *testing.T) (a, b *dedupGroup) {
	topic := catalog.NewTopic("orders", 4)
	topic.Attributes = map[string]string{catalog.DedupWindow: "60000"}
	body, err := json.Marshal(topic)
	if err != nil {
		t.Fatal(err)
	}
	start := func(name string) *dedupGroup {
		g := &dedupGroup{trio: newTrio(t, 1, 2, 3), transit: map[time.Time][]peerMessage{}}
		g.s = g.members[g.awaitLeader()]
		g.s.opts.Name, g.s.opts.Siblings = name, g
		g.s.Command(entry.KindTopicPut, body)
		g.s.Command(entry.KindTopicPut, topicBody(t, timer.WheelTopic))
		g.run(2)
		return g
	}
	a, b = start("a"), start("b")
	a.other, b.other = b, a
	return a, b
}

func (g *dedupGroup) Deduplicating(string) []string { return []string{g.other.s.opts.Name} }

func (g *dedupGroup) Send(_ string, _ uint64, kind PeerMessageKind, body []byte) {
	at := g.now.Add(g.delay)
	g.transit[at] = append(g.transit[at], peerMessage{g.s.opts.ID, kind, body})
}

// runBoth runs both groups for d.
func (g *dedupGroup) runBoth(d time.Duration) {
	for range d / TickInterval {
		for _, g := range []*dedupGroup{g, g.other} {
			g.s.CheckSends()
			for _, m := range g.transit[g.now] {
				g.other.s.PeerMessage(m.from, m.kind, m.body)
			}
			g.run(1)
		}
	}
}

// batch returns a send of one message, which is scheduled unless due is 0.
func (g *dedupGroup) batch(due int64) *Batch {
	b := &Batch{}
	if due != 0 {
		b = parkedBatch(g.s.Index().Lookup(timer.WheelTopic), 1, func(int) int64 { return due })
	} else {
		b.Put(Item{Queue: g.s.Index().Lookup("orders").Queue(0)}, &message.Draft{Topic: []byte("orders"), BornHost: host,
			StoreHost: host, Properties: message.AppendProperty(nil, message.PropUniqKey, "id")})
	}
	e, _ := g.s.Catalog().Topic("orders")
	b.Items[0].Dedup = &e.Topic
	return b
}

// send sends that message, and returns whether it was dropped or marked as possibly repeated, and how long it took.
func (g *dedupGroup) send(due int64) (dropped, marked bool, took time.Duration) {
	g.t.Helper()
	b, done := g.batch(due), false
	b.Done = func(*Batch) { done = true }
	for g.s.Deduplicate(b); !done && took < 2*DedupWait; took += TickInterval {
		g.runBoth(TickInterval)
	}
	if !done || b.Err != nil {
		g.t.Fatalf("done is %t after %s: %v", done, took, b.Err)
	}
	return b.Originals[0] != nil, len(message.Property(b.view(0).Properties(), message.PropPossiblyRepeated)) > 0, took
}

// A leader that is cut off cannot know whether its successor has canceled or deleted a message.
func TestOnlyAConfirmedLeaderNamesAnOriginal(t *testing.T) {
	for _, due := range []int64{0, farFuture(0)} {
		a, b := newDedupGroups(t)
		b.send(due)
		if dropped, _, _ := a.send(due); !dropped {
			t.Fatalf("due %d: a duplicate was stored", due)
		}
		b.members = map[uint64]*Stepper{b.leader(): b.s}
		if _, marked, _ := a.send(farFuture(1)); marked || !b.s.Leads() {
			t.Fatalf("a new message needs no majority: marked %t, leads %t", marked, b.s.Leads())
		}
		if dropped, marked, _ := a.send(due); dropped || !marked {
			t.Errorf("due %d, without a majority: dropped %t, marked %t", due, dropped, marked)
		}
	}
}

// The first original is stored before the jump, and the second while store times stand still.
func TestClockThatIsSetBackDoesNotExtendTheWindow(t *testing.T) {
	for _, back := range []time.Duration{5 * time.Second, 100 * time.Second, 8 * time.Hour} {
		a, _ := newDedupGroups(t)
		a.s.opts.Siblings = nil
		a.send(0)
		a.now = a.now.Add(-back)
		for i := range 2 {
			if dropped, _, _ := a.send(0); !dropped {
				t.Errorf("%s back: repeat %d was stored within the window", back, i)
			}
			a.now = a.now.Add(61 * time.Second)
			if dropped, _, _ := a.send(0); dropped {
				t.Errorf("%s back: send %d was dropped after the window", back, i)
			}
		}
	}
}

func TestSlowBrokerGroupDelaysSendsOnlyOnce(t *testing.T) {
	a, b := newDedupGroups(t)
	b.delay = DedupWait + time.Second
	for i := range 3 {
		if _, marked, took := a.send(farFuture(i)); !marked || (took >= DedupWait) != (i == 0) {
			t.Fatalf("send %d took %s; marked %t", i, took, marked)
		}
		a.runBoth(2 * b.delay) // the late replies arrive
	}
	b.delay = 0
	a.runBoth(time.Second)
	if _, marked, _ := a.send(0); marked {
		t.Error("the group is not waited for after it has recovered")
	}
}

func TestSendsDoNotWaitForTwoSlowRounds(t *testing.T) {
	a, b := newDedupGroups(t)
	b.delay = 1700 * time.Millisecond
	for i := range 3 {
		first := a.batch(farFuture(10 + i))
		a.s.Deduplicate(first)
		a.runBoth(TickInterval)
		if _, _, took := a.send(farFuture(i)); took > 3*time.Second {
			t.Errorf("send %d took %s", i, took)
		}
	}
}

func TestASegmentThatIsDatedTooEarlyStaysInTheWindow(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	since := s.opts.Now().Add(-time.Hour).UnixMilli()
	segs := []seglog.SegmentInfo{{LastIndex: s.log.LastIndex()}, {CreatedMillis: since - time.Hour.Milliseconds()}}
	if ends := s.checkpoints.segmentEnds(segs, since); ends[0] < since {
		t.Errorf("the segment ended at %d, before the window's start at %d", ends[0], since)
	}
}

package shard

import (
	"errors"
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// counterFixture submits proposals that each increment a counter, which is stored as a consumer group's offset. If two
// proposals saw the same value, an increment would be lost.
type counterFixture struct {
	n       *trio
	results map[*Batch]error
}

func (c *counterFixture) value(m *Stepper, group string) int64 {
	v, _ := m.Offsets().Get(offset.Key{Group: group, Topic: "t"})
	return v.Offset
}

// add submits a proposal to m that increments the group's counter. Its precondition fails once the counter has reached
// limit.
func (c *counterFixture) add(m *Stepper, group string, key uint64, limit int64) *Batch {
	b := &Batch{Proposal: &Proposal{Keys: []uint64{key}}, Done: func(b *Batch) { c.results[b] = b.Err }}
	b.Proposal.Precondition = func(int64) error {
		v := c.value(m, group)
		if v >= limit {
			return errLimit
		}
		b.Proposal.Commands = []Command{{entry.KindOffsetReset,
			entry.AppendOffset(nil, &entry.Offset{Group: group, Topic: "t", Offset: v + 1})}}
		return nil
	}
	m.Submit(b)
	return b
}

var errLimit = errors.New("the counter has reached its limit")

// Proposals with the same key see each other's results. Proposals with different keys share a log entry.
func TestProposalsWithSameKeyAreSerialized(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	m := n.members[n.awaitLeader()]
	c := &counterFixture{n: n, results: map[*Batch]error{}}
	before := m.Applied()
	for range 10 {
		for key := range uint64(20) {
			c.add(m, fmt.Sprint("g", key), key, 7)
		}
	}
	n.run(30)
	succeeded := 0
	for _, err := range c.results {
		if err == nil {
			succeeded++
		} else if !errors.Is(err, errLimit) {
			t.Fatal(err)
		}
	}
	if len(c.results) != 200 || succeeded != 20*7 {
		t.Fatalf("%d of 200 proposals completed and %d succeeded, want %d", len(c.results), succeeded, 20*7)
	}
	for key := range uint64(20) {
		if v := c.value(m, fmt.Sprint("g", key)); v != 7 {
			t.Errorf("g%d = %d, want 7", key, v)
		}
	}
	if entries := m.Applied() - before; entries > 20 {
		t.Errorf("%d entries for seven rounds of independent proposals", entries)
	}
	if len(m.proposals.claimed)+len(m.proposals.waiting) > 0 || m.inbox.openProposals != 0 {
		t.Errorf("%d keys are claimed, %d proposals wait, %d are counted", len(m.proposals.claimed),
			len(m.proposals.waiting),
			m.inbox.openProposals)
	}
}

// Proposals that were in flight when a leader stepped down do not block proposals with the same key in its next term.
func TestProposalsAfterAnotherTerm(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	first := n.awaitLeader()
	m, c := n.members[first], &counterFixture{n: n, results: map[*Batch]error{}}
	lost := c.add(m, "g", 1, 10)
	m.Turn() // proposes the entry; the messages to the followers are then dropped
	n.sent = nil
	delete(n.members, first)
	n.awaitLeader()
	n.members[first] = m
	n.run(30)
	if err := c.results[lost]; err == nil || len(c.results) != 1 {
		t.Fatalf("the lost proposal: got %v and %d completions, want an error and 1", err, len(c.results))
	}
	m.node.Campaign()
	n.run(2)
	for range 20 {
		if n.leader() == first {
			break
		}
		if l := n.leader(); l != 0 {
			n.members[l].node.Transfer(first)
		}
		n.run(1)
	}
	if n.leader() != first {
		t.Fatalf("replica %d leads, want %d", n.leader(), first)
	}
	c.add(m, "g", 1, 10)
	n.run(5)
	if v := c.value(m, "g"); v != 1 {
		t.Errorf("after the second term's proposal the value is %d, want 1", v)
	}
}

// A proposal with two keys is not starved by a stream of later proposals that each use one of them.
func TestProposalsWithManyKeysDoNotStarve(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	m := n.members[n.awaitLeader()]
	c := &counterFixture{n: n, results: map[*Batch]error{}}
	c.add(m, "a", 1, 1000)
	m.Turn()
	both := c.add(m, "both", 1, 1000)
	both.Proposal.Keys = []uint64{1, 2}
	for range 50 { // each round adds a competing proposal for each key
		c.add(m, "a", 1, 1000)
		c.add(m, "b", 2, 1000)
		n.turn()
		if _, ok := c.results[both]; ok {
			return
		}
	}
	t.Error("the proposal with two keys is still waiting")
}

// An isolated leader may have stale state, so it must not reject a proposal for a failed precondition. A client could
// otherwise be told, wrongly, that its transaction does not exist.
func TestIsolatedLeaderDoesNotRejectProposals(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	l := n.awaitLeader()
	for _, id := range n.ids() {
		if id != l {
			delete(n.members, id)
		}
	}
	c := &counterFixture{n: n, results: map[*Batch]error{}}
	b := c.add(n.members[l], "g", 1, 0)
	n.run(2)
	if err, results := c.results[b]; results {
		t.Fatalf("an isolated leader rejected the proposal: %v", err)
	}
	n.run(40)
	if err := c.results[b]; !errors.Is(err, ErrNotLeader) {
		t.Fatalf("after stepping down: got %v, want ErrNotLeader", err)
	}
}

// If a transaction's topic is deleted while its commit is pending, the commit fails and the transaction stays open.
// Otherwise the commit record would refer to a message that was never stored.
func TestCommitFailsIfTopicIsDeleted(t *testing.T) {
	s := openWithHalves(t, vfs.NewMem(), 1)
	h, _ := s.Txn().Find(0)
	var ends []error
	end := func() *Batch {
		b := endBatch(s.Shard,
			txn.EndRequest{Offset: 0, Position: h.Position, Group: "g", Decision: entry.TxnCommit, How: entry.TxnByProducer},
			func(err error) { ends = append(ends, err) })
		b.Put(Item{Queue: s.Index().Lookup("orders").Queue(0)},
			&message.Draft{Topic: []byte("orders"), Body: []byte("paid"), BornHost: host, StoreHost: host})
		return b
	}
	late := end()
	s.Command(entry.KindTopicDelete, []byte("orders"))
	quiesce(t, s)
	s.Submit(late)
	quiesce(t, s)
	if len(ends) != 1 || !errors.Is(ends[0], ErrGone) || s.Txn().Counts().Open != 1 {
		t.Fatalf("%v, %+v", ends, s.Txn().Counts())
	}
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	s.Submit(end())
	quiesce(t, s)
	if _, stored, _ := s.Index().Lookup("orders").Queue(0).Bounds(); len(ends) != 2 || ends[1] != nil || stored != 1 {
		t.Errorf("commit to the recreated topic: %v, %d messages", ends, stored)
	}
}

// A function passed to Later runs after all batches of the entry are done, or immediately if the proposal was
// rejected.
func TestLaterRunsAfterWholeEntry(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	m := n.members[n.awaitLeader()]
	c := &counterFixture{n: n}
	var order []string
	submit := func(name string, key uint64, limit int64) {
		c.add(m, name, key, limit).Done = func(b *Batch) {
			order = append(order, name)
			b.Later(func() { order = append(order, name+" later") })
		}
	}
	submit("a", 1, 1)
	submit("b", 2, 1)
	n.run(10)
	submit("x", 3, 0)
	submit("y", 4, 0)
	n.run(10)
	if got := fmt.Sprint(order); got != "[a b a later b later x x later y y later]" {
		t.Error(got)
	}
}

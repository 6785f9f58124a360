package simulation

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// notesTopic is the parent of the slow group's lite topics, which never expire.
const (
	notesTopic = "notes"
	noteNames  = 4
)

// liteBacklog is the part of the unfinished work that is in lite topics.
type liteBacklog struct {
	s       *unfinished
	topics  map[int32]*liteWork
	deleted int64 // the position before which the log has deleted their messages
}

// liteWork is the model of one lite topic.
type liteWork struct {
	positions []int64 // by offset
	consumed  int64
}

// LiteGroups implements shard.Work.
func (*unfinished) LiteGroups(parent string) []string {
	if parent == notesTopic {
		return []string{slowGroup, unusedGroup}
	}
	return nil
}

// run sends in bursts, so that some segments have no such message, and consumes while the slow group runs.
func (b *liteBacklog) run(m *member) {
	s, name := b.s, fmt.Sprint("n", b.s.IntN(noteNames))
	if _, exists := m.shard.Catalog().Topic(notesTopic); !exists {
		t := catalog.NewTopic(notesTopic, 1)
		t.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}
		body, _ := json.Marshal(t)
		m.shard.Command(entry.KindTopicPut, body)
		return
	}
	if s.w.now/(4*second)%2 == 0 && s.chance(40) {
		s.sent++
		id, batch := fmt.Sprint("work-", s.sent), &shard.Batch{Done: func(*shard.Batch) {}}
		s.w.truth.sent[id]++
		batch.Put(shard.Item{Queue: m.shard.Index().Lookup(notesTopic).Queue(message.LiteQueues), Lite: name}, &message.Draft{
			Topic: []byte(notesTopic), Body: []byte(id), BornHost: host, StoreHost: host,
			Properties: message.AppendProperty(nil, message.PropLiteTopic, name)})
		m.shard.Submit(batch)
	}
	if l, exists := m.shard.Lite().Find(notesTopic, name); exists && s.w.now >= s.resumesAt && s.chance(20) {
		o := &entry.Offset{Group: slowGroup, Topic: notesTopic, QueueID: l.ID, Offset: max(l.End-s.between(0, 2), 0)}
		m.shard.Command(entry.KindOffsets, entry.AppendOffset(nil, o))
	}
}

func (b *liteBacklog) add(v message.View) {
	if b.topics[v.QueueID()] == nil {
		b.topics[v.QueueID()] = &liteWork{}
	}
	l := b.topics[v.QueueID()]
	l.positions = append(l.positions, v.Position())
}

func (b *liteBacklog) commit(o *entry.Offset) {
	if l := b.topics[o.QueueID]; l != nil {
		l.consumed = max(l.consumed, o.Offset)
	}
}

// first returns l's first offset after the messages before a position have been deleted.
func (l *liteWork) first(pos int64) int64 {
	n, _ := slices.BinarySearch(l.positions, pos)
	return int64(n)
}

// checkDeletion checks that a floor passes unconsumed messages only for their age or for lack of space.
func (b *liteBacklog) checkDeletion(body []byte) error {
	d, err := entry.DecodeDeletion(body)
	if err != nil || d.Floor == nil {
		return err
	}
	if d.Floor.Lite() < b.deleted {
		return fmt.Errorf("the start of the lite topics moves back from %d to %d", b.deleted, d.Floor.Lite())
	}
	for _, id := range slices.Sorted(maps.Keys(b.topics)) {
		l := b.topics[id]
		to := l.first(d.Floor.Lite())
		if to <= max(l.consumed, l.first(b.deleted)) {
			continue
		}
		if q := b.s.key(notesTopic, id); !b.s.isOverdue(q, to-1) && !b.s.lacksSpace() {
			return fmt.Errorf("offset %d of %s is deleted unconsumed", to-1, q)
		}
	}
	b.deleted = d.Floor.Lite()
	return nil
}

// check reads every message that the log has not deleted from a replica that has applied the whole log.
func (b *liteBacklog) check(m *member) {
	w := b.s.w
	for _, id := range slices.Sorted(maps.Keys(b.topics)) {
		q, l := m.shard.Index().Lookup(notesTopic).Queue(id), b.topics[id]
		want := l.first(b.deleted)
		first, end, _ := q.Bounds()
		if first != want && !m.damaged {
			w.violate("%s: %s starts at %d, but the log has deleted up to %d", m, b.s.key(notesTopic, id), first, want)
		}
		w.coveredIf(want < end && l.positions[want] < m.shard.Log().FirstPos(), LiteOutlived)
		for off := want; off < end && w.result.Violation == ""; {
			off = w.checkRows(m, q, b.s.key(notesTopic, id), off)
		}
	}
}

package shard

import (
	"math"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// Unfinished work outlives the log's retention (ADR 47). It is the backlog of a consumer group that is in use, and unhandled dead letters
// and discarded transactions. The leader leaves those messages out of its deletions, so every replica's keeper
// copies them before it frees their segment. The replicas vote on when to let them go: by their age, and by the free disk space.

// Work provides the facts about unfinished work that the shard's state lacks. Its methods may read from the disk, and are called
// from any goroutine.
type Work interface {
	// Wants reports whether a consumer group is in use, and still reads a topic.
	Wants(group, topic string) bool
	// LiteGroups returns the consumer groups that are bound to a topic of type LITE.
	LiteGroups(parent string) []string
	// Resent reports whether the dead letter at an offset has been resent.
	Resent(q *queue.Queue, offset int64) bool
}

// everything is a position after the end of any log.
const everything = math.MaxInt64

// awaitsOperator reports whether a topic's messages are finished by an operator, and not by a consumer.
func awaitsOperator(topic string) bool {
	return strings.HasPrefix(topic, message.DeadPrefix) || topic == txn.DiscardTopic
}

// addUnfinished sets the positions in v below which this replica would delete unfinished work too. log is the size that the log has
// without its expired segments. It is safe for concurrent use.
func (s *voter) addUnfinished(v *vote, r Retention, log int64, now time.Time) {
	if s.opts.KeepUnfinished <= 0 {
		return
	}
	v.Keeps, v.Overdue = true, s.endedBefore(now.Add(-s.opts.KeepUnfinished))

	// Unfinished work may take as much space as stays free, so it shrinks while the disk fills, and long before sends are rejected.
	// Under a size limit it gets only the space that other messages do not use, but at least a little for dead letters.
	free, allowed := s.disk.spare()-2*s.segmentBytes(), int64(everything)
	for _, f := range s.kept.all() {
		if f.releasedLite.Load() && !f.offloaded() {
			free += f.wasted.Load()
		}
	}
	if r.Bytes > 0 && s.opts.Offloader == nil {
		others := s.kept.limitedBytes() - s.kept.unfinishedBytes()
		allowed = min(max(r.Bytes-log-others, s.segmentBytes()/4), r.Bytes/2-others)
	}
	v.Released = max(v.Overdue, s.fitsFrom(free, allowed))
	// One replica's word must not cost more than is needed if something else fills its disk, so a modest amount always stays.
	foreign, modest := s.disk.shares()
	v.Outgrown = min(s.fitsFrom(free+foreign, everything), s.fitsFrom(everything/2, modest))
}

// fitsFrom returns the position from which the unfinished work takes no more than the allowed bytes, and no more than then stay free.
func (s *voter) fitsFrom(free, allowed int64) (pos int64) {
	held := s.kept.unfinishedBytes()
	for _, f := range s.kept.all() {
		if held <= min(free, allowed) {
			break
		}
		pos, held, free = f.To, held-f.unfinished.Load(), free+f.unfinished.Load()
	}
	if held > min(free, allowed) {
		return everything
	}
	return pos
}

// endedBefore returns the end of the newest segment or file whose messages were all stored before t, or 0.
func (s *voter) endedBefore(t time.Time) (pos int64) {
	for _, f := range s.kept.all() {
		if f.Ended >= t.UnixMilli() {
			return pos
		}
		pos = f.To
	}
	for _, next := range s.log.Segments()[1:] {
		if next.CreatedMillis >= t.UnixMilli() {
			break
		}
		pos = next.FirstPos
	}
	return pos
}

// firstUnfinished returns the offset of q's first message that is unfinished work, or limit if there is none before that.
func (p *plan) firstUnfinished(q *queue.Queue, limit int64) int64 {
	isRetry := strings.HasPrefix(q.Topic, message.RetryPrefix)
	isInternal := message.IsHoldingTopic(q.Topic) && q.Topic != txn.DiscardTopic
	if isInternal || isRetry && !p.keepsRetries || p.s.opts.Bug.Is(inject.DropUnfinished) {
		return limit
	}
	readers, first := p.groups[q.Topic], p.first(q)
	if owner, _ := message.OwnerOf(q.Topic); isRetry { // a retry can arrive after the last consumer has left, and before any offset
		readers = []string{owner}
	}
	for _, group := range readers {
		c, known := p.s.offsets.Applied(offset.Key{Group: group, Topic: q.Topic, QueueID: q.ID})
		if c.Offset >= limit || !p.wants(group, q.Topic) {
			continue
		}
		if !known && !isRetry { // it reads the topic, but has yet to get to this queue
			c.Offset = p.s.groupStart(group, q)
		}
		limit = min(limit, max(c.Offset, first))
	}
	if !awaitsOperator(q.Topic) {
		return limit
	}
	handled, at := p.s.handled(q), first
	for at = handled.Next(at); at < limit && isDead(q) && p.s.opts.Work != nil && p.s.opts.Work.Resent(q, at); {
		at = handled.Next(at + 1)
	}
	return min(at, limit)
}

// wants is Work.Wants, with one call for each group and topic.
func (p *plan) wants(group, topic string) bool {
	key := [2]string{group, topic}
	wanted, asked := p.wanted[key]
	if !asked {
		wanted = p.s.opts.Work == nil || p.s.opts.Work.Wants(group, topic)
		p.wanted[key] = wanted
	}
	return wanted
}

// firstLetterPos returns the position of the oldest dead letter that remains after the plan, or everything if there is none. It
// returns 0 if that is unknown.
func (p *plan) firstLetterPos() int64 {
	pos := int64(everything)
	for _, t := range p.s.index.Topics() {
		if !strings.HasPrefix(t.Name, message.DeadPrefix) {
			continue
		}
		for _, q := range t.Queues() {
			if _, end, _ := q.Bounds(); p.first(q) >= end {
				continue
			}
			rows, err := q.Rows(nil, p.first(q), 1)
			if err != nil || len(rows) == 0 {
				return 0
			}
			pos = min(pos, rows[0].Pos)
		}
	}
	return pos
}

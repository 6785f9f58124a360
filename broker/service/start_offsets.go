package service

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// This file handles groups without a committed offset; see shard.Shard.GroupStart. A remoting consumer that gets no offset chooses one
// by its consumeFromWhere, for example the end of the queue. Only a push consumer's heartbeat reliably reports that choice. For
// the others, the first pull shows it.
//
// A consumer commits its starting offset only after it has consumed something or a long poll has ended, so the broker stores it.

// Values of a heartbeat's consumeFromWhere.
const (
	fromLastOffset = "CONSUME_FROM_LAST_OFFSET"
	fromTimestamp  = "CONSUME_FROM_TIMESTAMP"
)

// maxMissingOffsets limits the size of missingOffsets. The set is cleared when it is full.
const maxMissingOffsets = 100_000

// missingOffsets holds the queues for which a consumer queried its offset, found none, and has
// not pulled since. Consumers that never query manage their own offsets and need no starting
// offset. The zero value is ready to use.
type missingOffsets struct {
	count atomic.Int64 // len(ends); lets pulls skip the lock when it is 0
	mu    sync.Mutex
	ends  map[offset.Key]int64 // the end of each queue at the time of the query, if the consumer had to choose
}

func (p *missingOffsets) add(k offset.Key, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ends == nil || len(p.ends) >= maxMissingOffsets {
		p.ends = map[offset.Key]int64{}
	}
	if _, known := p.ends[k]; !known {
		p.ends[k] = end
	}
	p.count.Store(int64(len(p.ends)))
}

func (p *missingOffsets) take(k offset.Key) (end int64, ok bool) {
	if p.count.Load() == 0 {
		return 0, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	end, ok = p.ends[k]
	delete(p.ends, k)
	p.count.Store(int64(len(p.ends)))
	return end, ok
}

// recordStart stores a group's starting offset at its first pull from a queue. It does so only if a consumer has queried the group's
// offset in that queue and the group still has none. If the consumer has chosen the end, and would skip messages that were sent
// after the group was created, it returns the offset to pull instead.
func (s *Offsets) recordStart(p *pull) (start int64, movesBack bool) {
	if p.req.Peek || p.req.Follower || p.verdict.Action != fork.Serve {
		return 0, false
	}
	end, hasQueried := s.missing.take(p.key())
	if !hasQueried {
		return 0, false
	}
	if _, known := s.store.Offsets.Get(p.key()); known {
		return 0, false
	}
	start = p.req.Offset
	if start >= end && !IsSystemGroup(p.req.Group) && s.store.Membership().FromWhere(p.req.Group) != fromTimestamp {
		start = min(start, s.store.Shard.GroupStart(p.req.Group, p.Queue))
	}
	s.storeStart(p, start)
	return start, start < p.req.Offset
}

// storeStart sets the offset at which the group of a pull starts in its queue.
func (s *Offsets) storeStart(p *pull, at int64) {
	o := entry.Offset{
		Group: p.req.Group, Topic: p.req.Topic, QueueID: p.req.QueueID, Offset: at,
		Client: entry.InitializedBy(p.identity.ClientID), AtMicros: time.Now().UnixMicro(),
	}
	if from, _, _ := p.Queue.Bounds(); p.skipsExpired() {
		o.Offset = max(o.Offset, from)
	}
	if s.store.LeaderOnly() == nil && s.checkCommit(&o) == nil {
		s.store.Shard.NoteOffset(&o)
	}
}

// offsetsForNewQueues returns an offset of 0 in each newly added queue for every group that already
// reads the topic. A group that is offline then starts from the beginning of those queues, even if
// retention has trimmed them by the time it returns.
func (s *Offsets) offsetsForNewQueues(old, t *catalog.Topic) (offsets []entry.Offset) {
	if t.ReadQueues <= old.ReadQueues {
		return nil
	}
	table, now := s.store.Offsets, time.Now().UnixMicro()
	for _, group := range table.GroupsInTopic(t.Name) {
		for id := old.ReadQueues; id < t.ReadQueues; id++ {
			k := offset.Key{Group: group, Topic: t.Name, QueueID: id}
			if _, known := table.Get(k); !known && table.CanCommit(k) {
				offsets = append(offsets, entry.Offset{
					Group: group, Topic: t.Name, QueueID: id, Client: entry.InitializedBy("add-queues"), AtMicros: now,
				})
			}
		}
	}
	return offsets
}

// startOffset returns where a group without a committed offset starts in q. known is false if that depends on a choice of its
// consumer which the broker does not know.
func (s *Offsets) startOffset(group string, q *queue.Queue) (at int64, known bool) {
	first, _, _ := q.Bounds()
	if _, exists := s.store.Catalog.Group(group); first == 0 || !exists || IsSystemGroup(group) {
		return 0, first == 0
	}
	at = s.store.Shard.GroupStart(group, q)
	members := s.store.Membership()
	g, _ := members.Group(group)
	fromWhere := members.FromWhere(group)
	choosesEnd := g.Online && g.ConsumeType == consumesByPush && fromWhere == fromLastOffset
	return at, choosesEnd || at == first && fromWhere != fromTimestamp
}

// pullLite marks the pulls of a DefaultLitePullConsumer, which commits in separate requests.
const pullLite = 1 << 4

// offsetAfterOverflow returns the offset at which a consumer continues after pulling past the end of a queue whose
// bounds are from and end. Apache RocketMQ returns the end, but that would skip unread messages if the consumer's
// offset comes from a deleted topic of the same name, or from before a restore.
//
// If the topic was recreated or the consumer commits its offsets to the broker, the result is therefore the committed
// offset, raised to at least from, provided that there is one and it is not past end. Otherwise the result is from for
// a recreated topic and end for any other.
func (s *Offsets) offsetAfterOverflow(p *pull, from, end int64) int64 {
	recreated := s.store.Catalog.WasDeleted(p.req.Topic)
	commits := p.req.SysFlag&(PullCommitOffset|pullLite) != 0
	if c, ok := s.store.Offsets.Get(p.key()); ok && c.Offset <= end && (recreated || commits) {
		return max(c.Offset, from)
	}
	if recreated {
		return from
	}
	return end
}

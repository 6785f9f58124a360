package pop

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Consumers that pull send failed messages to %RETRY%group, which holds the retries of all topics of the group. When
// the group moves to gRPC clients, retries keep arriving there for up to two hours, so gRPC receives read that topic
// too. Remoting pops do not, because their clients derive the topic from the handle type and know only three types.
// The exception is contrail consume, which would otherwise miss what is replayed or resent to an offline group.

// planPullRetries plans leases on the unread messages in %RETRY%group. It does so only for gRPC receives
// (Request.Handles) and pops that ask for it, and only if none of the group's online consumers pulls.
func (p *popOp) planPullRetries() {
	if !p.req.Handles && !p.req.PullRetries || p.full() {
		return
	}
	e, ok := p.s.store.Catalog.Topic(message.RetryPrefix + p.req.Group)
	if !ok {
		return
	}
	queues := p.s.store.TopicQueues(e)
	for id := range e.ReadQueues {
		q := queues.Find(id)
		if q != nil && p.s.hasUnread(p.req.Group, q) && !p.s.hasPullConsumers(p.req.Group) {
			p.planQueue(q, kindPullRetry)
		}
	}
}

func (s *Service) hasUnread(group string, q *queue.Queue) bool {
	first, end, _ := q.Bounds()
	if first == end {
		return false
	}
	return s.store.Shard.PopPosition(delivery.Key{Group: group, Topic: q.Topic, QueueID: q.ID}).Offset < end
}

func (s *Service) hasPullConsumers(group string) bool {
	g, _ := s.store.Membership().Group(group)
	return slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return m.Pulls() })
}

// takePullRetries reads up to n messages from a queue of %RETRY%group. It stops at the first retry that belongs to
// another existing topic: the group has a single offset in this queue for all topics, so skipping that message would
// lose it. A later receive for the other topic takes it. Retries of deleted topics are skipped.
func (p *popOp) takePullRetries(t *queuePlan, n int) error {
	t.lease.From = p.startOffset(t)
	t.lease.Next = t.lease.From
	reader := p.s.store.Shard.StoredReader()
	for ; n > 0 && p.size() < core.ScanBytes; n-- {
		v, err := readAt(reader, t.queue, t.lease.Next)
		if err != nil || v == nil {
			return err
		}
		if topic := retriedTopic(v); topic != p.req.Topic {
			if _, exists := p.s.store.Catalog.Topic(topic); exists {
				p.blocked(t.key(), inspect.OtherTopicsRetry)
				return nil
			}
			t.skip() // its topic was deleted
			continue
		}
		if p.leavesOne(t, t.lease.Next) {
			return nil
		}
		if p.s.store.Deliveries.IsSentBack(t.key(), t.lease.Next) {
			t.skip()
			continue
		}
		got, err := p.takeOne(t, t.lease.Next)
		if err != nil || !got {
			return err
		}
		t.lease.Next++
	}
	return nil
}

// readAt returns the message at an offset, or nil if there is none.
func readAt(reader *shard.StoredReader, q *queue.Queue, offset int64) (message.View, error) {
	rows, err := q.Rows(nil, offset, 1)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return reader.Message(rows[0].Pos, int32(rows[0].Size))
}

// retriedTopic returns the topic to which a message in %RETRY%group was first sent.
func retriedTopic(v message.View) string {
	return string(message.Property(v.Properties(), message.PropRetryTopic))
}

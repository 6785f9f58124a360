package pop

import (
	"math/rand/v2"

	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/priority"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// A pop on a priority topic (org.apache.rocketmq.broker.processor.PopMessageProcessor) drains the
// queues in order of priority. It reads retries last, except for a configured percentage of pops,
// which read them first.
//
// RocketMQ skips a queue that another pop has locked, but it holds the lock for only microseconds.
// Here the lock is held until the lease is committed, so skipping would often deliver low-priority
// messages ahead of high-priority ones. A pop therefore stops at a locked queue, unless the lock
// holder is taking all of that queue's messages.

// choosePriorityOrder decides at random, using the group's priority factor as a percentage, whether this pop reads the
// queues in priority order, and sets p.ranked. It reports whether the pop reads retries first. If the pop does not use
// priority order, that is retryFirst.
func (p *popOp) choosePriorityOrder(retryFirst bool) bool {
	g, _ := p.s.store.Catalog.Group(p.req.Group)
	p.ranked = rand.IntN(100) < priority.Factor(g.Attributes)
	if !p.ranked {
		return retryFirst
	}
	return rand.IntN(100) < p.s.store.Opts.Priorities.RetriesFirst
}

// planRanked plans leases on n queues in priority order.
func (p *popOp) planRanked(queues *queue.Topic, n int32, kind string) {
	for i := range n {
		if p.full() || p.barred {
			return
		}
		q, had := queues.Queue(p.s.store.Opts.Priorities.QueueAt(i, n)), len(p.takes)
		if !p.planQueue(q, kind) {
			p.barred = p.leavesBacklog(q)
		} else if len(p.takes) > had {
			p.wait.claim(q, p.takes[had].lease.Next)
		}
	}
}

// leavesBacklog reports whether the pop that has locked q may leave messages in it. This pop is
// woken when the lock is released.
func (p *popOp) leavesBacklog(q *queue.Queue) bool {
	at := p.s.store.Shard.PopPosition(delivery.Key{Group: p.req.Group, Topic: q.Topic, QueueID: q.ID}).Offset
	first, end, _ := q.Bounds()
	return priority.MustWait(max(at, first), p.wait.claimed(q), end)
}

// claim records that w's lease on the locked queue q will end at offset next.
func (w *waiter) claim(q *queue.Queue, next int64) {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	k := queueKey{q.Topic, q.ID}
	if l, taken := w.scope.locks[k]; taken {
		l.next = next
		w.scope.locks[k] = l
	}
}

// claimed returns the offset at which the lock holder's lease on q will end, or 0 if that is unknown.
func (w *waiter) claimed(q *queue.Queue) int64 {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	return w.scope.locks[queueKey{q.Topic, q.ID}].next
}

// retryQueue returns the retry queue for an expired message from queue from of topic origin. With
// SeparateRetries, messages of a priority topic keep their queue ID
// (PopReviveService.getRetryQueueId).
func (s *Service) retryQueue(group, origin string, from int32) (*queue.Queue, error) {
	topic := RetryTopic(origin, group)
	if s.store.Opts.Priorities.SeparateRetries {
		if e, ok := s.store.Catalog.Topic(origin); ok && e.IsPriority() {
			return s.deps.GroupQueueLike(topic, from, e.WriteQueues)
		}
	}
	return s.deps.GroupQueue(topic)
}

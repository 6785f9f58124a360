package pop

import (
	"math/rand/v2"

	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/priority"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Priority topics (org.apache.rocketmq.broker.processor.PopMessageProcessor). A pop takes messages of the queue that
// comes first by priority, and goes on to the next one when there are no more. Retries come last, or first for a
// percentage of the pops.
//
// A pop has a queue until its lease is stored. RocketMQ's broker, which has one for microseconds, passes a queue over
// that another request has; here messages of low priority would often be delivered while others wait. So a pop that
// comes to such a queue takes nothing behind it, unless the other one takes all that is there.

// ranks decides whether a pop of a priority topic goes by priority, and whether it takes retries first.
func (p *popping) ranks(retryFirst bool) bool {
	g, _ := p.s.store.Catalog.Group(p.req.Group)
	p.ranked = rand.IntN(100) < priority.Factor(g.Attributes)
	if !p.ranked {
		return retryFirst
	}
	return rand.IntN(100) < p.s.store.Opts.Priorities.RetriesFirst
}

// planRanked takes of n queues by priority.
func (p *popping) planRanked(queues *queue.Topic, n int32, kind string) {
	for i := range n {
		if p.full() || p.barred {
			return
		}
		q, had := queues.Queue(p.s.store.Opts.Priorities.At(i, n)), len(p.takes)
		if !p.planQueue(q, kind) {
			p.barred = p.leaves(q)
		} else if len(p.takes) > had {
			p.wait.claim(q, p.takes[had].lease.Next)
		}
	}
}

// leaves says that another pop has a queue and does not take all of it, as far as is known. If it is done meanwhile,
// this one looks again.
func (p *popping) leaves(q *queue.Queue) bool {
	at := p.s.store.Shard.PopPosition(delivery.Key{Group: p.req.Group, Topic: q.Topic, QueueID: q.ID}).Offset
	first, end, _ := q.Bounds()
	return priority.Bars(max(at, first), p.wait.claimed(q), end)
}

// claim notes up to where w takes a queue that it has locked.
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

// claimed is up to where the pop that has a queue takes it; 0: not known.
func (w *waiter) claimed(q *queue.Queue) int64 {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	return w.scope.locks[queueKey{q.Topic, q.ID}].next
}

// retryQueue is where a message goes that was popped of a queue and not acknowledged. Those of priority topics may keep
// their queue there (PopReviveService.getRetryQueueId).
func (s *Service) retryQueue(group, origin string, from int32) (*queue.Queue, error) {
	topic := RetryTopic(origin, group)
	if s.store.Opts.Priorities.SeparateRetries {
		if e, ok := s.store.Catalog.Topic(origin); ok && e.ByPriority() {
			return s.needs.OwnQueueLike(topic, from, e.WriteQueues)
		}
	}
	return s.needs.OwnQueue(topic)
}

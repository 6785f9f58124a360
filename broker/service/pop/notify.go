package pop

import (
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// NotifyRequest asks whether a topic has messages for a group to pop (code 200054).
type NotifyRequest struct {
	Client       *core.Client
	Group, Topic string
	QueueID      int32 // negative for any queue
	PollMillis   int64
	BornMillis   int64
	Order        bool
	Attempt      string
	Soon         bool // also count messages that wait for a key whose consumer is likely to acknowledge soon
}

// notification is the state of a NotifyRequest in progress.
type notification struct {
	s    *Service
	req  *NotifyRequest
	wait waiter
	done func(has, full bool, err *core.Error)
}

// Notify calls done when the group has messages to pop or the long poll times out
// (org.apache.rocketmq.broker.processor.NotificationProcessor). full is true if the request could
// not wait because too many are waiting. done follows the same rules as in Receive.
func (s *Service) Notify(req *NotifyRequest, done func(has, full bool, err *core.Error)) {
	if req.BornMillis == 0 {
		req.BornMillis = time.Now().UnixMilli()
	}
	err := s.store.LeaderOnly()
	if err == nil {
		err = s.checkSource(req.Group, req.Topic, req.QueueID)
	}
	if err != nil {
		done(false, false, err)
		return
	}
	n := &notification{s: s, req: req, done: done}
	n.wait.begin(s, req.Client, scopeKey{req.Group, req.Topic}, req.QueueID, pollUntil(req.BornMillis, req.PollMillis))
	n.wait.again = func() { n.try() }
	n.wait.over = func(code int) { n.respond(false, code == core.CodePollingFull) }
	n.try()
}

func (n *notification) respond(has, full bool) {
	if has { // a notification consumes nothing, so wake the next waiter
		n.wait.wakeNext()
	}
	n.wait.end()
	n.done(has, full, nil)
}

func (n *notification) try() {
	if n.wait.gone() {
		n.wait.end()
		return
	}
	n.wait.startAttempt()
	if g := n.s.store.Opts.Controls.Group(n.req.Group); g != nil && g.Pausing(time.Now().UnixMilli()) {
		n.wait.gate()
	}
	if n.s.Available(n.req) {
		n.respond(true, false)
		return
	}
	if code := n.wait.hold(); code != 0 {
		n.respond(false, code == core.CodePollingFull)
	}
}

// Available reports whether a pop would find messages or retries. On a follower the result may be slightly stale.
func (s *Service) Available(r *NotifyRequest) bool {
	if s.hasMessages(r, r.Topic, r.QueueID) {
		return true
	}
	unordered := *r
	unordered.Order = false // retries are never popped in order
	return s.hasMessages(&unordered, RetryTopic(r.Topic, r.Group), AnyQueue) ||
		s.hasMessages(&unordered, OldRetryTopic(r.Topic, r.Group), AnyQueue)
}

// Consumable reports whether a consumer group is allowed to consume from this broker group. That includes a group that
// does not exist yet if automatic creation is enabled, because its first pop creates it.
func (s *Service) Consumable(group string) bool {
	g, ok := s.store.Catalog.Group(group)
	return ok && g.ConsumeEnable || !ok && s.store.Opts.AutoCreateGroup
}

func (s *Service) hasMessages(r *NotifyRequest, topic string, id int32) bool {
	e, ok := s.store.Catalog.Topic(topic)
	if !ok || e.Perm&catalog.PermRead == 0 {
		return false
	}
	from, to := int32(0), e.ReadQueues
	if id >= 0 {
		from, to = id, id+1
	}
	for queues := s.store.TopicQueues(e); from < to; from++ {
		k := delivery.Key{Group: r.Group, Topic: topic, QueueID: from}
		if s.hasMessage(r, k, queues.Queue(from)) && !s.paused(r, k) {
			return true
		}
	}
	return false
}

func (s *Service) hasMessage(r *NotifyRequest, k delivery.Key, q *queue.Queue) bool {
	first, end, _ := q.Bounds()
	if s.store.Deliveries.ByKey(k) {
		if plan := s.store.Deliveries.ActivePlan(k); plan != nil {
			return s.mayPick(q, plan, r)
		}
	}
	if r.Order {
		o, err := s.store.Deliveries.PlanOrdered(time.Now().UnixMilli(), k, r.Attempt, 1, first)
		if err != nil || o.Blocked {
			return false
		}
		if len(o.Redeliveries) > 0 {
			return true
		}
	}
	return max(s.store.Shard.PopPosition(k).Offset, first) < end
}

// Polling returns the number of a group's requests that are waiting on a queue (code 200055).
func (s *Service) Polling(group, topic string, queue int32) (int, *core.Error) {
	if err := s.checkSource(group, topic, queue); err != nil {
		return 0, err
	}
	p := &s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	in := p.scopes[scopeKey{group, topic}]
	if in == nil || in.waiting[max(queue, AnyQueue)] == nil {
		return 0, nil
	}
	return in.waiting[max(queue, AnyQueue)].Len(), nil
}

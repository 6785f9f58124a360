package service

import (
	"context"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/priority"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// prioritize routes a message with a priority to the queue for that priority, regardless of the
// topic's type. Transactional, scheduled and FIFO messages have their priority removed instead
// (org.apache.rocketmq.broker.processor.SendMessageProcessor.sendMessage,
// TopicMessageType.parseFromMessageProperty).
func (p *Batch) prioritize(d *message.Draft, q *queue.Queue, props *sendProps) *queue.Queue {
	n := priority.Parse(props.priority)
	if n < 0 {
		return q
	}
	if props.transaction || props.timed() || message.Property(d.Properties, message.PropShardingKey) != nil {
		d.Properties = message.Without(d.Properties, message.PropPriority)
		return q
	}
	q = p.topic.byID[priority.Queue(n, p.topic.topic.WriteQueues)]
	d.QueueID, p.queue = q.ID, q.ID
	return q
}

// groupQueueLike is like groupQueue for a retry topic that mirrors the n queues of another topic, and
// returns queue id. It adds queues as needed but never removes any, since they may hold messages.
func (s *Admin) groupQueueLike(topic string, id, n int32) (*queue.Queue, error) {
	t, ok := s.Topic(topic)
	if !ok || min(t.ReadQueues, t.WriteQueues) < n {
		err := s.growGroupTopic(topic, n)
		if err != nil {
			return nil, err
		}
		t, _ = s.Topic(topic)
	}
	queues := s.store.Index.Lookup(topic)
	if queues == nil {
		return nil, core.TopicMissing(topic)
	}
	if id >= t.ReadQueues {
		id = 0
	}
	return queues.Queue(id), nil
}

func (s *Admin) growGroupTopic(name string, n int32) error {
	ctx, cancel := context.WithTimeout(context.Background(), createTimeout)
	defer cancel()
	defer s.lockTopic(name)()
	t, ok := s.Topic(name)
	if !ok {
		t, _ = s.groupTopicDefaults(name)
	}
	t.ReadQueues, t.WriteQueues = max(t.ReadQueues, n), max(t.WriteQueues, n)
	if err := s.putTopicLocked(ctx, t); err != nil {
		return err
	}
	return nil
}

// orderOfPriorities returns the configured delivery order of priorities.
func (s *Inspect) orderOfPriorities() string {
	if s.store.Opts.Priorities.ZeroFirst {
		return inspect.ZeroFirst
	}
	return inspect.HighestFirst
}

// hasPriorities reports whether t is a priority topic, or the group's pop retry topic for one.
func (s *Inspect) hasPriorities(t *catalog.Topic, group string) bool {
	if t.IsPriority() {
		return true
	}
	origin, retries := strings.CutPrefix(t.Name, inspect.PopRetryPrefix(group))
	if !retries {
		return false
	}
	e, ok := s.store.Catalog.Topic(origin)
	return ok && e.IsPriority()
}

// readySince returns the store time of the first message in q that the group has not popped, in
// Unix ms. It returns 0 if there is none or the time is unknown.
func (s *Inspect) readySince(k offset.Key, q *queue.Queue) int64 {
	first, end, _ := q.Bounds()
	at := max(s.store.Shard.PopPosition(delivery.Key(k)).Offset, first)
	if at >= end {
		return 0
	}
	stored, err := s.store.StoreTime(q, at)
	if err != nil {
		return 0
	}
	return stored
}

package service

import (
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// TimeSpan describes a group's progress in a queue in terms of store times. Times are in Unix ms,
// or -1 if there is no such message.
type TimeSpan struct {
	QueueID        int32
	Oldest, Newest int64
	Consumed       int64 // store time of the last consumed message; equal to Oldest if nothing was consumed
	Delay          int64 // age of the next unconsumed message in ms; 0 if there is none
}

// TimeSpans returns a group's TimeSpan for each write queue of a topic (code 303).
func (s *Offsets) TimeSpans(group, topic string) ([]TimeSpan, *core.Error) {
	e, ok := s.store.Catalog.Topic(topic)
	if !ok {
		return nil, core.Reject(core.CodeTopicNotExist, "topic[%s] not exist", topic)
	}
	now := time.Now().UnixMilli()
	out := make([]TimeSpan, 0, e.WriteQueues)
	for id := range e.WriteQueues {
		committed := int64(-1)
		if c, ok := s.store.Offsets.Get(offset.Key{Group: group, Topic: topic, QueueID: id}); ok {
			committed = c.Offset
		}
		span, err := s.timeSpan(s.store.TopicQueues(e).Queue(id), committed, now)
		if err != nil {
			return nil, err
		}
		out = append(out, span)
	}
	return out, nil
}

func (s *Offsets) timeSpan(q *queue.Queue, committed, now int64) (t TimeSpan, err *core.Error) {
	from, end, _ := q.Bounds()
	t = TimeSpan{QueueID: q.ID, Oldest: -1, Newest: -1}
	at := func(n int64) int64 {
		if err != nil || n < from || n >= end {
			return -1
		}
		var millis int64
		millis, err = s.store.StoreTime(q, n)
		return millis
	}
	t.Oldest, t.Newest = at(from), at(end-1)
	t.Consumed = t.Oldest
	if committed > 0 {
		t.Consumed = at(committed - 1)
	}
	if next := at(max(committed, from)); next > 0 {
		t.Delay = max(0, now-next)
	}
	return t, err
}

// Correction returns, for each queue of a topic, the lowest offset committed by any group not listed in without (code
// 308). Offsets before the queue's first remaining message are ignored. The value is math.MaxInt64 if the group named
// by compare has committed an even lower offset.
func (s *Offsets) Correction(topic, compare string, without []string) map[int32]int64 {
	out := map[int32]int64{}
	for _, group := range s.store.Offsets.GroupsInTopic(topic) {
		if slices.Contains(without, group) {
			continue
		}
		for _, c := range s.store.Offsets.Group(group) {
			if c.Topic == topic && c.Offset >= s.queueBegin(topic, c.QueueID) {
				if least, ok := out[c.QueueID]; !ok || c.Offset < least {
					out[c.QueueID] = c.Offset
				}
			}
		}
	}
	for _, c := range s.store.Offsets.Group(compare) {
		if least, ok := out[c.QueueID]; ok && c.Topic == topic && least > c.Offset {
			out[c.QueueID] = math.MaxInt64
		}
	}
	return out
}

func (s *Offsets) queueBegin(topic string, id int32) int64 {
	q, err := s.store.Queue(topic, id)
	if err != nil {
		return math.MaxInt64
	}
	from, _, _ := q.Bounds()
	return from
}

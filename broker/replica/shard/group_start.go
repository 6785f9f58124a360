package shard

import (
	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// GroupStart returns where a consumer group starts in a queue in which it has no offset, unless its consumer asks for the first
// message or for a time. That is the first message that was stored after the group was created. If the queue has never lost a message,
// it is the very first one, as in RocketMQ. It is safe for concurrent use.
func (s *Shard) GroupStart(group string, q *queue.Queue) int64 { return s.deleter.groupStart(group, q) }

func (s *deleter) groupStart(group string, q *queue.Queue) int64 {
	first, end, _ := q.Bounds()
	g, exists := s.catalog.Group(group)
	switch {
	case first == 0 || first == end:
		return first
	case !exists || s.opts.Bug.Is(inject.StartAtEnd):
		return end
	}
	at, err := q.OffsetByTime(g.CreatedMillis, false)
	if err != nil { // the read from there reports it, and nothing is skipped
		return first
	}
	return min(max(at, first), end)
}

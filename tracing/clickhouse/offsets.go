package clickhouse

import (
	"context"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// queueOffsets holds a set of offsets for each queue.
type queueOffsets map[trail.QueueRef]trail.Offsets

// add adds some ranges to a queue. A queue without offsets has no entry.
func (all queueOffsets) add(queue trail.QueueRef, ranges ...trail.Range) {
	offsets := all[queue]
	if offsets.AddAll(ranges); len(offsets) > 0 {
		all[queue] = offsets
	}
}

// hasMessage returns the condition for the messages at the offsets. It has no SQL.
func (all queueOffsets) hasMessage() expr.Bool {
	return expr.InGo(func(s *recent.Segment) func(int) bool {
		broker, topic, queue, offset := col.Broker.Eval(s), col.Topic.Eval(s), col.QueueID.Eval(s), col.QueueOffset.Eval(s)
		return func(row int) bool {
			return all[trail.QueueRef{Broker: broker(row), Topic: topic(row), QueueID: int32(queue(row))}].Has(offset(row))
		}
	})
}

// offsetsIn returns the offsets of a scan of the deliveries or the settlements.
func (s *snapshot) offsetsIn(ctx context.Context, ranges scan) (queueOffsets, error) {
	var queue trail.QueueRef
	var r trail.Range
	all := queueOffsets{}
	return all, s.each(ctx, ranges.streamed(), func() { all.add(queue, r) },
		append(queueFields(&queue), col.FromOffset.To(&r.From), col.ToOffset.To(&r.To))...)
}

package clickhouse

import (
	"context"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TakenMeanwhile implements trail.Priorities.
func (reader *Reader) TakenMeanwhile(ctx context.Context, q trail.TakenQuery) ([]trail.TakenOfQueue, error) {
	s := reader.sums()
	var t trail.TakenOfQueue
	taken := map[int32]int64{}
	rows := deliveryRows.between(q.FromMicros, q.ToMicros, col.Topic.Is(q.Topic), col.Broker.Is(q.Broker), col.Group.Is(q.Group), isFirstPiece)
	err := s.each(ctx, rows, func() { taken[t.QueueID] += t.Messages }, col.QueueID.To(&t.QueueID), col.Messages.Sum(&t.Messages))
	all := []trail.TakenOfQueue{}
	for _, queue := range slices.Sorted(maps.Keys(taken)) {
		if taken[queue] > 0 {
			all = append(all, trail.TakenOfQueue{QueueID: queue, Messages: taken[queue]})
		}
	}
	return all, err
}

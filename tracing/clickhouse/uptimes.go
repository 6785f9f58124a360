package clickhouse

import (
	"context"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
)

// uptimes returns the times since from during which a single node was running. Such a node holds no elections, but
// records its starts and stops.
func (s evidence) uptimes(ctx context.Context, from int64) (all []trail.Leadership, err error) {
	events, err := s.nodeEvents(ctx)
	var since int64
	for i := 0; i < len(events) && events[i].AtMicros < from; i++ {
		if events[i].Kind == "start" {
			since = events[i].AtMicros
		}
	}
	events = matching(events, func(e *trail.Event) bool { return e.Kind != trail.KindLeaderChange && e.AtMicros >= since })
	events = events[:min(len(events), maxLeaderChanges)]
	if err != nil || len(events) == 0 {
		return nil, err
	}
	running := &trail.Leadership{} // its start may be older than the trail
	for _, e := range events {
		switch {
		case e.Kind == "stop" && running != nil:
			running.ToMicros, running.Stopped = e.AtMicros, true
			all, running = append(all, *running), nil
		case e.Kind == "stop":
		default:
			if running != nil { // it crashed, or this is its first start
				running.ToMicros, err = s.lastStored(ctx, max(running.FromMicros, from), e.AtMicros)
				if err != nil {
					return nil, err
				}
				running.ToMicros = max(running.ToMicros, running.FromMicros)
				if running.ToMicros > 0 {
					all = append(all, *running)
				}
			}
			running = &trail.Leadership{Node: e.Node, FromMicros: e.AtMicros}
		}
	}
	if running != nil {
		all = append(all, *running)
	}
	return all, nil
}

// lastStored returns the store time of the last message in a time range, or 0.
func (s evidence) lastStored(ctx context.Context, from, to int64) (at int64, err error) {
	var newest int64
	err = s.each(ctx, messageRows.between(from, to).fromTotals(), func() { at = max(at, newest) }, col.Broker.To(new(string)), col.Appended.Max(&newest))
	return at, err
}

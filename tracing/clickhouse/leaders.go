package clickhouse

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	maxLeaderChanges = 5000
	// lastAckWindow is how far before the next leader's start to search for the last message of a term.
	lastAckWindow = 10 * time.Minute
)

var isNodeEvent = col.Kind.In("start", "stop", trail.KindLeaderChange)

// nodeEvents returns the latest trail.HistoryRows starts, stops and leader changes of all nodes, oldest first.
func (s evidence) nodeEvents(ctx context.Context) ([]trail.Event, error) {
	s = evidence{s.unrestricted()}
	return shared(ctx, s.snapshot, "node events", func() ([]trail.Event, error) {
		events, err := s.newestEvents(ctx, eventRows.where(isNodeEvent), trail.HistoryRows)
		slices.Reverse(events)
		return events, err
	})
}

// matching returns the rows that satisfy a condition. The result is never nil.
func matching[T any](rows []T, match func(*T) bool) []T {
	found := []T{}
	for i := range rows {
		if match(&rows[i]) {
			found = append(found, rows[i])
		}
	}
	return found
}

// Leaders implements trail.Leaders. The leader at the start of the range comes from the last change
// before it.
func (reader *Reader) Leaders(ctx context.Context, broker string, from, to int64) ([]trail.Leadership, error) {
	return reader.evidence().leaderships(ctx, broker, from, to)
}

func (s evidence) leaderships(ctx context.Context, broker string, from, to int64) ([]trail.Leadership, error) {
	s = evidence{s.unrestricted()}
	events, err := s.nodeEvents(ctx)
	if err != nil {
		return nil, err
	}
	changes := matching(events, func(e *trail.Event) bool {
		return e.Kind == trail.KindLeaderChange && e.Detail[trail.DetailBroker] == broker && e.AtMicros <= to
	})
	since := from
	for i := 0; i < len(changes) && changes[i].AtMicros < from; i++ {
		if changes[i].Detail[trail.DetailState] == trail.StateLeads {
			since = changes[i].AtMicros
		}
	}
	changes = matching(changes, func(e *trail.Event) bool { return e.AtMicros >= since })
	list := trail.Leaderships(broker, changes[:min(len(changes), maxLeaderChanges)], func(l *trail.Leadership, next int64) int64 {
		at, e := shared(ctx, s.snapshot, *l, func() (int64, error) { return s.lastOfTerm(ctx, l, next) })
		if e != nil {
			err = e
		}
		return at
	})
	return list, err
}

// lastOfTerm returns when the last message of a term was acknowledged, or 0 if there is none. A leader that
// crashed may not have shipped its last ack times, so the append time is used for those messages.
func (s evidence) lastOfTerm(ctx context.Context, l *trail.Leadership, next int64) (at int64, err error) {
	after := max(l.FromMicros, next-lastAckWindow.Microseconds())
	var acked, appended int64
	err = s.each(ctx, messageRows.between(after, next+1, col.Broker.Is(l.Broker), col.Term.Is(int64(l.Term))),
		func() { at = max(at, acked, appended) }, col.Acked.Max(&acked), col.Appended.Max(&appended))
	return at, err
}

package clickhouse

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Scheduled implements trail.Schedule. The histogram covers the due times from now to that of the
// last message returned.
func (reader *Reader) Scheduled(ctx context.Context, q trail.Query) (trail.Matches, error) {
	s := reader.searches()
	return s.orOriginal(ctx, q, s.scheduled)
}

func (s searches) scheduled(ctx context.Context, q trail.Query) (trail.Matches, error) {
	began := time.Now()
	q.State, q.Before = trail.StateScheduled, ""
	q.FromMicros, q.ToMicros = began.Add(-s.o.KeepFor).UnixMicro(), began.UnixMicro()
	if q.Limit <= 0 {
		q.Limit = defaultSearchLimit
	}
	q.Limit = min(q.Limit, maxSearchLimit)
	u := &usage{}
	ctx = context.WithValue(ctx, usageKey{}, u)
	m := trail.Matches{Histogram: []trail.Bucket{}}
	where, err := s.matchesQuery(ctx, &q)
	var received expr.Bool
	if err == nil {
		received, err = s.deliveredTo(ctx, &q, q.FromMicros)
	}
	if err == nil {
		m.Messages, err = s.dueFirst(ctx, messageRows.where(where, received), q.Limit)
	}
	s.setAnswer(ctx, &q, &m, err)
	if n := len(m.Messages); n > 0 {
		m.Histogram = dueBuckets(m.Messages, q.ToMicros, m.Messages[n-1].DueMicros)
	}
	m.RowsRead, m.BytesRead, m.ElapsedMicros = u.rows.Load(), u.bytes.Load(), time.Since(began).Microseconds()
	return m, nil
}

// dueFirst returns one copy of each of the messages that are due first.
func (s searches) dueFirst(ctx context.Context, parked scan, limit int) ([]trail.Message, error) {
	parked.storedLimit = "1 BY id"
	// A message that was parked again can have another copy in memory.
	all, err := s.messages(ctx, parked.first(2*limit, ascending(col.Due.Raw(), col.Position)))
	all = firstOfEachID(all)
	return all[:min(len(all), limit)], err
}

// firstOfEachID removes the further copies of each message.
func firstOfEachID(all []trail.Message) []trail.Message {
	seen := map[string]bool{}
	return matching(all, func(m *trail.Message) bool {
		first := !seen[m.ID]
		seen[m.ID] = true
		return first
	})
}

// markCancelled sets CancelledMicros in the parked copies that were canceled.
func (s searches) markCancelled(ctx context.Context, messages []trail.Message) error {
	waiting, since := map[string]*trail.Message{}, int64(recent.Never)
	for i := range messages {
		if m := &messages[i]; m.Parked() {
			waiting[placeID(m.Broker, m.Position)], since = m, min(since, m.AppendedMicros)
		}
	}
	var id string
	var at int64
	cancels := stepRows.since(since-cancelSlack, col.Name.Is(trail.StepCancel), col.ID.In(slices.Sorted(maps.Keys(waiting))...))
	return s.each(ctx, cancels, func() { waiting[id].CancelledMicros = at }, col.ID.To(&id), col.At.To(&at))
}

// cancelSlack is how much earlier than its message a cancel may be recorded, by a leader whose clock is behind. It is in microseconds.
const cancelSlack = 60 * maxClockSkew

// dueBuckets builds a histogram of due times.
func dueBuckets(messages []trail.Message, from, to int64) []trail.Bucket {
	width := max(1, (to-from)/histogramBuckets+1)
	buckets := make([]trail.Bucket, histogramBuckets)
	for i := range buckets {
		buckets[i].AtMicros = from + int64(i)*width
	}
	for i := range messages {
		at := min(max(0, (messages[i].DueMicros-from)/width), histogramBuckets-1)
		buckets[at].Count++
	}
	return buckets
}

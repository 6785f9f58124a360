package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of a search.
const (
	defaultSearchLimit = 100
	maxSearchLimit     = 1000
	histogramBuckets   = 60
)

// windows lists the growing time windows in which a search moves backward, so that finding the
// newest messages does not scan the whole range. A final window covers the rest.
var windows = []time.Duration{15 * time.Second, 2 * time.Minute, 20 * time.Minute, 4 * time.Hour}

// Search implements trail.Reader.
func (reader *Reader) Search(ctx context.Context, q trail.Query) (trail.Matches, error) {
	s := reader.searches()
	if q.ID == "" && q.Key == "" && q.Trace == "" {
		return s.search(ctx, q)
	}
	var m trail.Matches
	var err error
	unshipped := s.confirmAbsence(ctx, q.ToMicros, func() bool {
		m, err = s.orOriginal(ctx, q, s.search)
		return m.Answer == trail.Nothing || m.Answer == trail.NotRecorded
	})
	m.Coverage.Add(unshipped...)
	if len(unshipped) > 0 {
		m.Answer, m.Reason = m.Coverage.Complete().Absence()
	}
	return m, err
}

func (s searches) search(ctx context.Context, q trail.Query) (m trail.Matches, err error) {
	withPartial(ctx, func(ctx context.Context) { m, err = s.trySearch(ctx, q) })
	return m, err
}

func (s searches) trySearch(ctx context.Context, q trail.Query) (trail.Matches, error) {
	began := time.Now()
	if q.ToMicros <= q.FromMicros {
		return trail.Matches{}, fmt.Errorf("search: invalid time range: the end must be after the start (from %d to %d µs)", q.FromMicros, q.ToMicros)
	}
	if q.Limit <= 0 {
		q.Limit = defaultSearchLimit
	}
	q.Limit = min(q.Limit, maxSearchLimit)
	to, unseen := q.ToMicros, expr.True
	if q.Before != "" {
		c, err := parseCursor(q.Before)
		if err != nil {
			return trail.Matches{}, fmt.Errorf("search: %w", err)
		}
		to, unseen = min(to, c.micros+1), c.older()
	}
	u := &usage{}
	hides := len(s.scope.HiddenKeys) > 0 || s.scope.HidesID != nil && q.Field != ""
	if !hides || q.Key == "" { // the number of scanned rows would reveal a hidden key or ID
		ctx = context.WithValue(ctx, usageKey{}, u)
	}
	m := trail.Matches{Messages: []trail.Message{}, Histogram: []trail.Bucket{}}
	matches, missing, err := s.scanOfQuery(ctx, &q)
	if err == nil {
		err = s.searchWindows(ctx, &q, matches.and(unseen), to, &m)
	}
	if err == nil {
		s.markRemoved(m.Messages)
		err = s.markCancelled(ctx, m.Messages)
	}
	if err == nil && q.Before == "" && q.Buckets >= 0 {
		m.Histogram, err = s.histogram(ctx, &q, matches)
	}
	s.setAnswer(ctx, &q, &m, err)
	if missing != nil && err == nil {
		m.Reason = missing.Reason
		m.Coverage.Add(*missing)
		if m.Answer == trail.Nothing {
			m.Answer = trail.NotRecorded
		}
	}
	partialOf(ctx).mark(&m.Answer, &m.Reason, &m.Coverage)
	m.RowsRead, m.BytesRead, m.ElapsedMicros = u.rows.Load(), u.bytes.Load(), time.Since(began).Microseconds()
	return m, nil
}

// scanOfQuery returns the scan for the messages that a query selects, apart from its group. missing is as in byReports.
func (s searches) scanOfQuery(ctx context.Context, q *trail.Query) (matches scan, missing *trail.Gap, err error) {
	where, err := s.matchesQuery(ctx, q)
	if err != nil {
		return matches, nil, err
	}
	places, err := s.placesOfQuery(ctx, q)
	if err != nil {
		return matches, nil, err
	}
	var topics []string
	if q.Topic != "" {
		topics = []string{q.Topic}
	}
	reported, missing, err := s.byReports(ctx, q, q.Group, topics, q.FromMicros, time.Now().Add(time.Minute).UnixMicro(), errorSearchTime)
	return messageRows.between(q.FromMicros, q.ToMicros, where, reported).narrowed(places), missing, err
}

// placesOfQuery uses the index in PlacesTable to narrow a search by key or ID.
func (s searches) placesOfQuery(ctx context.Context, q *trail.Query) (expr.Bool, error) {
	switch {
	case q.Key != "":
		return s.placesOfKeyOrID(ctx, q)
	case q.ID != "":
		places, err := s.placesOfID(ctx, q.ID)
		return expr.Or(places, atOffsetID(q.ID)), err
	}
	return expr.True, nil
}

// searchWindows searches backward in time until it has q.Limit messages.
func (s searches) searchWindows(ctx context.Context, q *trail.Query, matches scan, to int64, m *trail.Matches) error {
	steps := windows
	if q.ID != "" || q.Key != "" || q.Trace != "" {
		steps, matches.few = nil, true // an index lookup is fast over any range
	}
	for i := 0; to > q.FromMicros; i++ {
		from := q.FromMicros
		if i < len(steps) {
			from = max(from, to-steps[i].Microseconds())
		}
		matches.from, matches.to = from, to
		received, err := s.deliveredTo(ctx, q, from)
		if err != nil {
			return err
		}
		found, err := s.messagesWithIDs(ctx, matches.and(received).first(q.Limit-len(m.Messages), searchOrder))
		if err != nil {
			return err
		}
		s.setMatchedFields(q, found)
		m.Messages = append(m.Messages, found...)
		if len(m.Messages) >= q.Limit {
			last := &m.Messages[len(m.Messages)-1]
			m.Next = cursor{last.AppendedMicros, last.Position, last.Broker}.String()
			return nil
		}
		to = from
	}
	return nil
}

// searchOrder is the order of search results; see cursor.
var searchOrder = order{by: []expr.Number{col.Appended.Raw(), col.Position}, byBroker: true, descending: true}

// histogram counts all matches in the query's time range. It reads whole minutes from the rollup if the query filters
// by nothing but the topic and the buckets are at least a minute wide.
func (s searches) histogram(ctx context.Context, q *trail.Query, matches scan) ([]trail.Bucket, error) {
	n := int64(cmp.Or(q.Buckets, histogramBuckets))
	width := max(1, (q.ToMicros-q.FromMicros+n-1)/n)
	rolled := width >= minuteMicros &&
		*q == trail.Query{Topic: q.Topic, FromMicros: q.FromMicros, ToMicros: q.ToMicros, Limit: q.Limit, Buckets: q.Buckets}
	// The rollup cannot tell whose messages a holding, retry or dead-letter topic has, so a restriction cannot filter it.
	if s.scope.Restriction() != nil && (q.Topic == "" || strings.HasPrefix(q.Topic, "%")) {
		rolled = false
	}
	buckets := make([]trail.Bucket, 0, n)
	for at := q.FromMicros; at < q.ToMicros; at += width {
		buckets = append(buckets, trail.Bucket{AtMicros: at})
	}
	add := func(bucket int64, count uint64) {
		if bucket >= 0 && bucket < int64(len(buckets)) {
			atomic.AddUint64(&buckets[bucket].Count, count)
		}
	}
	countRows := func(rows scan) func(context.Context) error {
		return func(ctx context.Context) error {
			var bucket int64
			var count uint64
			return s.each(ctx, rows, func() { add(bucket, count) },
				col.Appended.Micros().Minus(expr.Int(q.FromMicros)).Over(width).To(&bucket), expr.Count(&count))
		}
	}
	if !rolled {
		received, err := s.deliveredTo(ctx, q, q.FromMicros)
		if err != nil {
			return nil, err
		}
		return buckets, countRows(matches.and(received))(ctx)
	}
	first, last := roundUp(q.FromMicros, minuteMicros), q.ToMicros/minuteMicros*minuteMicros
	counts := []func(context.Context) error{
		countRows(matches.and(expr.Or(col.Appended.Before(first), col.Appended.From(last)))),
		func(ctx context.Context) error { // each minute counts toward the bucket in which it starts
			sums, err := s.minutes(ctx, minuteQuery{from: first, to: last, origin: q.FromMicros, length: width, step: trail.StepStore,
				where: func(topic, _, _ expr.Text) expr.Bool { return topic.IsIfSet(q.Topic) }})
			for i, key := range sums.keys {
				add(key.interval, sums.values[i].count)
			}
			return err
		}}
	if q.Topic != "" { // the rollup counts the copies that are parked for it under their parking topic
		counts = append(counts, countRows(messageRows.between(first, last, parkedFor(q.Topic))))
	}
	return buckets, parallel(ctx, counts)
}

// setAnswer sets the answer and the coverage of a search.
func (s searches) setAnswer(ctx context.Context, q *trail.Query, m *trail.Matches, err error) {
	if err != nil {
		*m = trail.FailedMatches(reason(err))
		return
	}
	m.Answer, m.Coverage = trail.Found, s.searchCoverage(ctx, q.FromMicros, q.ToMicros, q.Topic)
	switch n := len(m.Messages); {
	case n == 0:
		m.Answer, m.Reason = m.Coverage.Complete().Absence()
	case m.Next != "":
		m.Coverage.Add(trail.Gap{Code: trail.GapTruncated, ToMicros: m.Messages[n-1].AppendedMicros})
	case n == q.Limit:
		m.Coverage.Add(trail.Gap{Code: trail.GapTruncated})
	}
}

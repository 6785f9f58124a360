package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const minuteMicros = int64(time.Minute / time.Microsecond)

// A minuteQuery adds up the rollup's minutes that start in a time range.
type minuteQuery struct {
	from, to int64
	where    func(topic, group, step expr.Text) expr.Bool
	length   int64 // of the intervals into which the minutes are grouped, by their starts; 0 for a single interval
	origin   int64 // the start of one such interval; 0 if they are shorter than a minute
	byName   bool  // also group by topic and consumer group
	// step, if set, is the only step to count: trail.StepStore or trail.StepDeliver. Otherwise the result has each step's bytes and durations too.
	step  string
	limit int // on the groups that the rollup returns, in the order of their keys
}

// A minuteKey identifies a result of a minuteQuery.
type minuteKey struct {
	interval           int64 // its number, counted from minuteQuery.origin
	topic, group, step string
}

type minuteSum struct {
	count, bytes uint64
	durations    map[uint8]uint64 // see quantile
}

func (sum *minuteSum) add(more *minuteSum) {
	sum.count, sum.bytes = sum.count+more.count, sum.bytes+more.bytes
	for bucket, n := range more.durations {
		sum.durations[bucket] += n
	}
}

// minutes runs a query. It reads the rollup up to the minute of the oldest unwritten row, and adds up the later rows itself.
func (s index) minutes(ctx context.Context, q minuteQuery) (*fold[minuteKey, minuteSum], error) {
	sums := &fold[minuteKey, minuteSum]{}
	v, err := s.view(ctx)
	if err != nil {
		return sums, err
	}
	q.from, q.to = roundUp(max(q.from, 0), minuteMicros), roundUp(min(q.to, expr.LastMicros), minuteMicros)
	sources, cut := q.sources(), q.to
	for _, source := range sources {
		cut = min(cut, v.storedUntil(source.rows.table)/minuteMicros*minuteMicros)
	}
	if inMemory := q.step != "" && q.from >= v.cut(sources[0].rows.table); inMemory { // counting there is cheaper than a query
		cut = q.from
	}
	if q.splitsMinutes() {
		cut = q.from
	}
	if q.from < cut {
		err = s.readRollup(ctx, &q, cut, sums)
	}
	for _, source := range sources {
		source.rows.from, source.rows.to = max(q.from, cut), q.to
		if err == nil {
			err = s.readMinuteSource(ctx, &q, &source, sums)
		}
	}
	return sums, err
}

// splitsMinutes reports whether the intervals are too short for the rollup, so that only rows can fill them.
func (q *minuteQuery) splitsMinutes() bool { return 0 < q.length && q.length < minuteMicros }

// intervalOf returns the number of the interval of a minute, which is in Unix seconds.
func (q *minuteQuery) intervalOf(minute expr.Number) expr.Number {
	return minute.Map(fmt.Sprintf("toInt64($1) * 1000000 - %d", q.origin), func(seconds int64) int64 { return seconds*1e6 - q.origin }).Over(q.length)
}

// intervalOfRow returns the number of the interval of a row's time.
func (q *minuteQuery) intervalOfRow(at expr.Time) expr.Number {
	if q.splitsMinutes() {
		return at.Micros().Over(q.length)
	}
	return q.intervalOf(at.Minute())
}

func (q *minuteQuery) keys(key *minuteKey, interval expr.Number, topic, group, step expr.Text) (all []expr.Output) {
	if q.length > 0 {
		all = append(all, interval.To(&key.interval))
	}
	if q.byName {
		all = append(all, topic.To(&key.topic), group.To(&key.group))
	}
	return append(all, step.To(&key.step))
}

func (s index) readRollup(ctx context.Context, q *minuteQuery, to int64, sums *fold[minuteKey, minuteSum]) error {
	var key minuteKey
	var sum minuteSum
	var keys []string
	var fields []any
	for _, o := range q.keys(&key, q.intervalOf(expr.NumberColumn("minute")), col.Topic, col.Group, col.Step) {
		keys, fields = append(keys, o.SQL), append(fields, o.Dest)
	}
	columns := "sum(count)"
	fields = append(fields, &sum.count)
	if q.step == "" {
		columns, fields = columns+", sum(bytes), sumMap(buckets)", append(fields, &sum.bytes, &sum.durations)
	}
	where := expr.And(q.where(col.Topic, col.Group, col.Step), col.Step.IsIfSet(q.step))
	sql := fmt.Sprintf("SELECT %[1]s, %[2]s FROM %[3]s WHERE %[4]s AND minute >= %[5]d AND minute < %[6]d GROUP BY %[1]s", strings.Join(keys, ", "),
		columns, minutesTable, where.SQL, q.from/1e6, min(to/1e6, math.MaxUint32))
	if q.limit > 0 {
		sql += fmt.Sprintf(" ORDER BY %s LIMIT %d", strings.Join(keys, ", "), q.limit)
	}
	return s.run(ctx, statement{sql: sql, streams: q.step != "", ignoresHeld: true}, func(rows driver.Rows) error {
		sum.durations = map[uint8]uint64{}
		err := rows.Scan(fields...)
		sums.add(key, &sum, (*minuteSum).add)
		return err
	})
}

// A minuteSource describes one of the views that fill the rollup; see migration 2.
type minuteSource struct {
	rows        scan
	group, step expr.Text
	count       func(dest any) expr.Output
	bytes       *expr.Number // nil if the step has none
	timed       expr.Bool    // matches the rows that have a duration
	took        expr.Number
}

// minuteSources has the sources by the names of their steps. The table of steps is the source of all others.
var minuteSources = map[string]minuteSource{
	trail.StepStore: {rows: messageRows.where(), group: expr.Constant(""), step: expr.Constant(trail.StepStore), count: expr.Count,
		bytes: &col.StoredBytes, timed: expr.And(col.Acked.Raw().Exceeds(col.Received.Raw()), col.Received.From(1)),
		took: col.Acked.Micros().Minus(col.Received.Micros())},
	trail.StepDeliver: {rows: deliveryRows.where(isFirstPiece), group: col.Group, step: expr.Constant(trail.StepDeliver), count: col.Messages.Sum,
		bytes: &col.Bytes, timed: expr.True, took: col.Sent.Micros().Minus(col.Requested.Micros()).Minus(col.Waited)},
	trail.StepAck: {rows: settlementRows.where(isFirstPiece, outcomeIn(fate.Acknowledged), hasKnownStart), group: col.Group,
		step: expr.Constant(trail.StepAck), count: rangeLength.Sum, timed: expr.False},
	"": {rows: stepRows.where(expr.Or(col.Name.IsNot(trail.StepProcess), col.Duration.AtLeast(0))), group: col.Group, step: col.Name,
		count: expr.Count, timed: col.Duration.AtLeast(0), took: col.Duration},
}

// sources returns the sources of the steps that q counts.
func (q *minuteQuery) sources() []minuteSource {
	if q.step == "" {
		return slices.Collect(maps.Values(minuteSources))
	}
	source := minuteSources[q.step]
	source.rows = source.rows.fromTotals()
	return []minuteSource{source}
}

func (s index) readMinuteSource(ctx context.Context, q *minuteQuery, source *minuteSource, sums *fold[minuteKey, minuteSum]) error {
	rows := source.rows.and(q.where(col.Topic, source.group, source.step)).streamed()
	if r := s.scope.Restriction(); r != nil { // the rollup has a rule of its own
		rows = rows.and(visibleMinutes(r, col.Topic, source.group, source.step))
	}
	var key minuteKey
	var count, bytes, timed uint64
	var bucket uint8
	outputs := append(q.keys(&key, q.intervalOfRow(rows.table.at), col.Topic, source.group, source.step), source.count(&count))
	if q.step == "" && source.bytes != nil {
		outputs = append(outputs, source.bytes.Sum(&bytes))
	}
	if q.step == "" && !source.timed.IsFalse() {
		outputs = append(outputs, source.took.Map(durationBucket("$1"), bucketOfDuration).To(&bucket), expr.CountIf(source.timed, &timed))
	}
	return s.unrestricted().each(ctx, rows, func() {
		sum := sums.at(key, func() minuteSum { return minuteSum{durations: map[uint8]uint64{}} })
		sum.count, sum.bytes = sum.count+count, sum.bytes+bytes
		if timed > 0 {
			sum.durations[bucket] += timed
		}
	}, outputs...)
}

// durationBucket returns the SQL for the bucket of a duration in the rollup's histograms.
func durationBucket(micros string) string {
	return "toUInt8(least(255, floor(log2(greatest(" + micros + ", 1)) * 4)))"
}

func bucketOfDuration(micros int64) int64 {
	return int64(min(255, math.Log2(float64(max(micros, 1)))*4))
}

// storedBy counts stored messages in intervals of a length, for the minutes that overlap a time range. The result is in order.
func (s index) storedBy(ctx context.Context, topics []string, from, to, length int64) ([]trail.Bucket, error) {
	sums, err := s.minutes(ctx, minuteQuery{from: from / minuteMicros * minuteMicros, to: to + 1, length: length, step: trail.StepStore,
		where: func(topic, _, _ expr.Text) expr.Bool { return topic.In(topics...) }})
	counts := []trail.Bucket{}
	for i, key := range sums.keys {
		counts = append(counts, trail.Bucket{AtMicros: key.interval * length, Count: sums.values[i].count})
	}
	slices.SortFunc(counts, func(a, b trail.Bucket) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	return counts, err
}

package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Each query has a high fixed cost, so one query per table reads the rows of all messages. Its simple conditions also
// match some unrelated rows, and each lookup then filters the result.

// A batch holds the rows of one table for several lifecycles, oldest first.
type batch[T any] struct {
	source string // trail.SourceLog or trail.SourceJournal
	each   int    // limit for one lifecycle
	at     func(*T) int64

	rows []T
}

// read reads the first rows of a scan. If it reaches the limit, every lifecycle gets a gap.
func (b *batch[T]) read(ctx context.Context, s lifecycles, lookups []*lookup, q scan, o order, fields func(*T) []expr.Output) (err error) {
	limit := min(2*b.each*len(lookups), queryRows)
	b.rows, err = list(ctx, s.snapshot, q.atMost(limit, o), fields)
	if err != nil {
		b.rows = nil
	}
	for _, l := range lookups {
		if len(b.rows) == limit {
			l.truncate(b.source, b.at(&b.rows[limit-1]))
		}
	}
	return err
}

// pick returns the first rows that belong to a lifecycle.
func (b *batch[T]) pick(l *lookup, belongs func(*T) bool) []T {
	own := matching(b.rows, belongs)
	if len(own) >= b.each {
		own = own[:b.each]
		l.truncate(b.source, b.at(&own[b.each-1]))
	}
	return own
}

// containing returns the scan for the ranges in a table that may contain one of the copies.
func containing(lookups []*lookup, t *heldTable) scan {
	pieces, buckets := map[expr.Tuple]bool{}, []int64{noBucket}
	var offsets []int64
	since := int64(math.MaxInt64)
	for _, l := range lookups {
		for i := range l.Messages {
			if m := &l.Messages[i]; !m.Hidden() { // hidden copies are never delivered
				bucket := m.QueueOffset / bucketSize
				pieces[pieceIn(m, bucket)], pieces[pieceIn(m, noBucket)] = true, true
				buckets, offsets = append(buckets, bucket), append(offsets, m.QueueOffset)
				since = min(since, m.AppendedMicros-maxClockSkew)
			}
		}
	}
	return t.since(since, col.Bucket.In(buckets...), amongPieces(pieces), includesAny(col.FromOffset, col.ToOffset.Minus(expr.Int(1)), offsets))
}

// pieceIn identifies the pieces in a bucket of a message's queue.
func pieceIn(m *trail.Message, bucket int64) expr.Tuple {
	return expr.Tuple{Texts: [2]string{m.Topic}, Numbers: [3]int64{int64(m.QueueID), bucket}}
}

func amongPieces(pieces map[expr.Tuple]bool) expr.Bool {
	return expr.TupleIn([]expr.Text{col.Topic}, []expr.Number{col.QueueID, col.Bucket}, pieces)
}

// includesAny matches the rows in which one of the values is between first and last, inclusive.
func includesAny(first, last expr.Number, values []int64) expr.Bool {
	sorted := slices.Compact(slices.Sorted(slices.Values(append(values, math.MinInt64+1))))
	// roundDown finds the highest of the values up to last.
	return last.TestWith(first, "roundDown($1, "+expr.NumberArray(sorted)+") >= $2", func(last, first int64) bool {
		i, _ := slices.BinarySearch(sorted, first)
		return i < len(sorted) && sorted[i] <= last
	})
}

// A piece is a delivery or settlement row. A range is stored once for each bucket of offsets that it overlaps.
type piece[T any] struct {
	row    T
	bucket int64
}

// A rangeTable describes the deliveries or the settlements.
type rangeTable[T any] struct {
	table    *heldTable
	source   string
	fields   func(*T) []expr.Output
	at       func(*T) int64
	contains func(*T, *trail.Message) bool
}

// read calls add for each range that contains a copy. A range that is older than the copy belongs to an earlier topic of
// the same name.
func (t rangeTable[T]) read(ctx context.Context, s lifecycles, lookups []*lookup, add func(*lookup, T)) error {
	b := batch[piece[T]]{source: t.source, each: maxRanges, at: func(p *piece[T]) int64 { return t.at(&p.row) }}
	err := b.read(ctx, s, lookups, containing(lookups, t.table), oldestFirst(t.table.at),
		func(p *piece[T]) []expr.Output { return append(t.fields(&p.row), col.Bucket.To(&p.bucket)) })
	for _, l := range lookups {
		for _, p := range b.pick(l, func(p *piece[T]) bool {
			return l.anyCopy(func(m *trail.Message) bool {
				return (p.bucket == noBucket || p.bucket == m.QueueOffset/bucketSize) && t.contains(&p.row, m) && !m.Hidden() &&
					t.at(&p.row) >= m.AppendedMicros-maxClockSkew
			})
		}) {
			add(l, p.row)
		}
	}
	return err
}

func (l *lookup) anyCopy(match func(*trail.Message) bool) bool {
	for i := range l.Messages {
		if match(&l.Messages[i]) {
			return true
		}
	}
	return false
}

func (s lifecycles) readDeliveries(ctx context.Context, lookups []*lookup) error {
	return rangeTable[trail.Delivery]{deliveryRows, trail.SourceJournal, deliveryFields,
		func(d *trail.Delivery) int64 { return d.SentMicros },
		func(d *trail.Delivery, m *trail.Message) bool {
			return m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To)
		},
	}.read(ctx, s, lookups, func(l *lookup, d trail.Delivery) {
		d.Skipped = slices.Clone(d.Skipped) // callers add to it
		l.Deliveries = append(l.Deliveries, d)
	})
}

func settledAt(c *trail.Settlement) int64 { return c.AtMicros }

func (s lifecycles) readSettlements(ctx context.Context, lookups []*lookup) error {
	return rangeTable[trail.Settlement]{settlementRows, trail.SourceLog, settlementFields, settledAt,
		func(c *trail.Settlement, m *trail.Message) bool {
			return m.In(c.Broker, c.Topic, c.QueueID, c.From, c.To)
		},
	}.read(ctx, s, lookups, func(l *lookup, c trail.Settlement) { l.Settlements = append(l.Settlements, c) })
}

// periods is a list of time ranges, including their ends.
type periods struct{ from, to []int64 }

func (p *periods) add(from, to int64) { p.from, p.to = append(p.from, from), append(p.to, to) }

// redelivered returns the time range in which a copy was delivered twice to the same group. to is 0 if it was not.
func (l *lookup) redelivered(m *trail.Message) (from, to int64) {
	first := map[string]int64{}
	for i := range l.Deliveries {
		d := &l.Deliveries[i]
		if !m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To) {
			continue
		}
		if at, again := first[d.Group]; !again {
			first[d.Group] = d.SentMicros
		} else {
			from, to = min(cmp.Or(from, at), at), d.SentMicros
		}
	}
	return from, to
}

// readRewinds finds the resets and rewinds that can explain why a copy was delivered to a group again. Unlike other
// settlements, these do not contain the copy's offset.
func (s lifecycles) readRewinds(ctx context.Context, lookups []*lookup) error {
	var times periods
	var topics []string
	var queues []int64
	var repeated []*lookup
	period := map[*trail.Message]int{}
	for _, l := range lookups {
		for i := range l.Messages {
			m := &l.Messages[i]
			if from, to := l.redelivered(m); to > 0 {
				period[m], topics, queues = len(topics), append(topics, m.Topic), append(queues, int64(m.QueueID))
				repeated = append(repeated, l)
				times.add(from, to)
			}
		}
	}
	if repeated = slices.Compact(repeated); len(repeated) == 0 {
		return nil
	}
	b := batch[trail.Settlement]{source: trail.SourceLog, each: maxRanges, at: settledAt}
	moves := settlementRows.between(slices.Min(times.from), slices.Max(times.to)+1, outcomeIn(fate.Rewound, fate.Reset), isFirstPiece,
		col.Topic.In(topics...), col.QueueID.In(queues...))
	err := b.read(ctx, s, repeated, moves, oldestFirst(col.At), settlementFields)
	b.rows = slices.Compact(b.rows) // a refill can store a row twice
	for _, l := range repeated {
		l.Rewinds = b.pick(l, func(c *trail.Settlement) bool {
			return l.anyCopy(func(m *trail.Message) bool {
				i, ok := period[m]
				return ok && m.In(c.Broker, c.Topic, c.QueueID, c.To, math.MaxInt64) && times.from[i] <= c.AtMicros && c.AtMicros <= times.to[i]
			})
		})
	}
	return err
}

// hiddenPlaces returns the IDs under which the steps of scheduled and half copies are stored.
func (l *lookup) hiddenPlaces() (ids []string) {
	for i := range l.Messages {
		if m := &l.Messages[i]; m.Hidden() {
			ids = append(ids, placeID(m.Broker, m.Position))
		}
	}
	return ids
}

// readSteps finds the steps of each message and of its hidden copies, and its deduplication events.
func (s lifecycles) readSteps(ctx context.Context, lookups []*lookup) error {
	if len(lookups) == 0 {
		return nil
	}
	var ids []string
	for _, l := range lookups {
		ids = append(append(ids, l.id, repeatID(l.id)), l.hiddenPlaces()...)
	}
	b := batch[trail.Step]{source: trail.SourceLog, each: maxSteps, at: func(st *trail.Step) int64 { return st.AtMicros }}
	steps := stepRows.where(col.ID.In(ids...))
	steps.storedLimit = fmt.Sprint(maxSteps, " BY id")
	err := b.read(ctx, s, lookups, steps, ascending(col.At.Raw(), col.Recorded.Raw()), stepFields)
	restricted := s.scope.Restriction() != nil // an ID can be made to look like the position of a hidden copy
	for _, l := range lookups {
		places, repeat := l.hiddenPlaces(), repeatID(l.id)
		l.Steps = b.pick(l, func(st *trail.Step) bool {
			return st.ID == l.id && !(restricted && st.Source == "broker") || slices.Contains(places, st.ID)
		})
		for i := range l.Steps {
			l.Steps[i].ID = l.id
		}
		repeats := matching(b.rows, func(st *trail.Step) bool { return st.ID == repeat && st.Source == "broker" })
		l.repeats = nil
		for i := range min(len(repeats), maxLifecycleEvents) {
			l.repeats = append(l.repeats, trail.RepeatEvents(l.id, &repeats[i])...)
		}
	}
	return err
}

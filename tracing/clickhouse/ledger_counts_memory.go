package clickhouse

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"sort"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// The functions in this file count the same as the SQL in ledger_counts.go, for a store in memory.

// An attemptChain sums up the copies of one message.
type attemptChain struct {
	retries     int64
	attempts    uint64 // a bit for the number of each retry
	highest     int64  // the highest number of a copy that is not a dead letter
	offsets     trail.Range
	hashes      uint64 // of the retries' offsets
	lastAttempt int64
	lastOffset  int64 // of the retry with the number lastAttempt
	dead, odd   bool
}

func (c *attemptChain) addRetry(attempt, offset int64) {
	if c.retries == 0 {
		c.offsets = trail.Range{From: offset, To: offset + 1}
	}
	if c.retries == 0 || attempt > c.lastAttempt {
		c.lastAttempt, c.lastOffset = attempt, offset
	}
	if attempt > 0 {
		c.attempts |= 1 << min(attempt, 63)
	}
	c.retries++
	c.offsets = hull(c.offsets, trail.Range{From: offset, To: offset + 1})
	c.hashes += expr.IntHash64(offset)
}

func (c *attemptChain) isRegular() bool {
	numberedInOrder := int64(bits.OnesCount64(c.attempts)) == c.retries && c.highest == c.retries
	return !c.odd && c.retries <= maxChainAttempts && numberedInOrder
}

func (s *Reader) countChainsInGo(ctx context.Context, q trail.LedgerQuery, of *trail.Origins, until int64) (sum trail.Chains, err error) {
	var origin, attempt, offset int64
	var retried, dead, odd bool
	var chains fold[int64, attemptChain]
	isRetry := col.Topic.Is(q.RetryTopics()[0])
	isOdd := expr.Or(col.ResentFrom.IsNot(""), col.PopGroup.IsNot(""), expr.And(isRetry, expr.Not(col.QueueID.Is(0))), col.Appended.From(until))
	err = s.each(ctx, copiesFrom(q, of), func() {
		c := chains.at(origin, zero)
		c.dead, c.odd = c.dead || dead, c.odd || odd
		if !dead {
			c.highest = max(c.highest, attempt)
		}
		if retried {
			c.addRetry(attempt, offset)
		}
	}, originPosition.To(&origin), col.ReconsumeTimes.To(&attempt), col.QueueOffset.To(&offset), isRetry.To(&retried), inDeadTopic.To(&dead), isOdd.To(&odd))
	for i := range chains.values {
		c := &chains.values[i]
		sum.Messages++
		sum.Failed += int64(c.hashes)
		if c.dead {
			sum.Dead++
		} else { // its last retry has not failed
			sum.Failed -= int64(expr.IntHash64(c.lastOffset))
		}
		if !c.isRegular() {
			sum.Irregular++
		}
		if c.retries > 0 {
			sum.Retries = hull(cmp.Or(sum.Retries, c.offsets), c.offsets)
		}
	}
	return sum, err
}

// A timedRange is a delivery or a settlement.
type timedRange struct {
	trail.Range
	at int64
}

// rangesInSpans returns the ranges of a table that reach into the spans or follow them, by queue and in the order of their starts.
func (s *Reader) rangesInSpans(ctx context.Context, t *heldTable, q *trail.SendBackQuery, where expr.Bool) (map[int32][]timedRange, error) {
	var queue int32
	var r timedRange
	all, spans := map[int32][]timedRange{}, hulls(q.Spans)
	inQueues, _, _ := spanBounds(q.Spans)
	rows := t.between(q.FromMicros, q.ToMicros, ofGroup(q.LedgerQuery), isFirstPiece, inQueues, where)
	return all, s.each(ctx, rows.first(0, ascending(col.FromOffset)), func() {
		if r.To > max(r.From, spans.at(queue, zero).From) {
			all[queue] = append(all[queue], r)
		}
	}, col.QueueID.To(&queue), col.FromOffset.To(&r.From), col.ToOffset.To(&r.To), t.at.To(&r.at))
}

// timeOfRange returns the time of the last of some ranges that starts at or before an offset.
func timeOfRange(ranges []timedRange, offset int64) (at int64, found bool) {
	after := sort.Search(len(ranges), func(i int) bool { return ranges[i].From > offset })
	if after == 0 {
		return 0, false
	}
	return ranges[after-1].at, true
}

func (s *Reader) countSendBacksInGo(ctx context.Context, q *trail.SendBackQuery) (sum trail.SendBacks, err error) {
	s, err = s.steady(ctx)
	selected := outcomeIn(fate.SentBack)
	if err == nil && q.Of != nil {
		var offsets []int64
		offsets, err = list(ctx, s, copiesFrom(q.Originals, q.Of).and(col.Topic.Is(q.Topic)),
			func(offset *int64) []expr.Output { return []expr.Output{col.QueueOffset.To(offset)} })
		selected = expr.And(selected, col.FromOffset.In(offsets...))
	}
	var sentBack, deliveries, acks map[int32][]timedRange
	if err == nil {
		sentBack, err = s.rangesInSpans(ctx, settlementRows, q, selected)
	}
	if err == nil {
		deliveries, err = s.rangesInSpans(ctx, deliveryRows, q, expr.True)
	}
	if err == nil {
		acks, err = s.rangesInSpans(ctx, settlementRows, q, outcomeIn(fate.Acknowledged))
	}
	spans := hulls(q.Spans)
	for queue, all := range sentBack {
		span := spans.at(queue, zero)
		for _, failed := range slices.CompactFunc(all, func(a, b timedRange) bool { return a.From == b.From }) {
			deliveredAt, delivered := timeOfRange(deliveries[queue], failed.From)
			ackedAt, acked := timeOfRange(acks[queue], failed.From)
			if failed.From < span.From || failed.From >= span.To || !delivered || !acked {
				continue
			}
			sum.Messages++
			sum.Checksum += int64(expr.IntHash64(failed.From))
			if ackedAt-deliveredAt >= q.LateMicros {
				sum.Late++
			}
		}
	}
	return sum, err
}

// A recordSum is a trail.RecordCount in the making.
type recordSum struct {
	trail.RecordCount
	links        uint64 // as in chain
	unknownStart bool
}

// add adds the part of a record that is in a span. A settlement has no filtered offsets.
func (sum *recordSum) add(d *trail.Delivery, part trail.Range) {
	sum.links += expr.IntHash64(part.To) - expr.IntHash64(part.From)
	sum.unknownStart = sum.unknownStart || d.From < 0
	crosses, unlisted := part != trail.Range{From: d.From, To: d.To}, int(d.Filtered) > len(d.Skipped)
	sum.Unlisted, sum.Inexact = sum.Unlisted || unlisted, sum.Inexact || crosses && unlisted
	if !crosses {
		sum.Filtered += int64(d.Filtered)
		return
	}
	for _, offset := range d.Skipped {
		if part.From <= offset && offset < part.To {
			sum.Filtered++
		}
	}
}

func (s *Reader) countRecordsInGo(ctx context.Context, q trail.LedgerQuery, spans []trail.Span) (all []trail.RecordCount, err error) {
	type key struct {
		queue   int32
		outcome string
	}
	var sums fold[key, recordSum]
	bounds := hulls(spans)
	inQueues, _, _ := spanBounds(spans)
	s, err = s.steady(ctx)
	for _, t := range []*heldTable{deliveryRows, settlementRows} {
		var k key
		var d trail.Delivery
		outputs := []expr.Output{col.QueueID.To(&k.queue), col.FromOffset.To(&d.From), col.ToOffset.To(&d.To)}
		if t == deliveryRows {
			outputs = append(outputs, col.Filtered.To(&d.Filtered), col.Skipped.To(&d.Skipped))
		} else {
			outputs = append(outputs, col.Outcome.To(&k.outcome))
		}
		if err != nil {
			return nil, err
		}
		err = s.each(ctx, t.between(q.FromMicros, q.ToMicros, ofGroup(q), isFirstPiece, inQueues), func() {
			span := bounds.at(k.queue, zero)
			if part := (trail.Range{From: max(d.From, span.From), To: min(d.To, span.To)}); part.From < part.To {
				sums.at(k, zero).add(&d, part)
			}
		}, outputs...)
	}
	for i, k := range sums.keys {
		sum, span := &sums.values[i], bounds.at(k.queue, zero)
		sum.Outcome = k.outcome
		sum.Whole = !sum.unknownStart && sum.links == expr.IntHash64(span.To)-expr.IntHash64(span.From)
		all = append(all, sum.RecordCount)
	}
	return all, err
}

// An original identifies a stored message.
type original struct {
	broker   string
	position int64
}

// A failure sums up the copies of a message.
type failure struct {
	failed bool // a copy is a retry or a dead letter, and not just a replay
	dead   bool // the newest is a dead letter
	loose  bool
}

func (f *failure) add(newer *failure) {
	f.failed, f.dead, f.loose = f.failed || newer.failed, newer.dead, f.loose || newer.loose
}

func (s *Reader) countFailedInGo(ctx context.Context, q trail.LedgerQuery, bounds []int64, unnamed expr.Bool) ([]trail.FailedCount, error) {
	var of original
	var id string
	var f failure
	var byOriginal fold[original, failure]
	var byID fold[string, failure]
	err := s.each(ctx, copiesOf(q).first(0, copyOrder), func() {
		byOriginal.add(of, &f, (*failure).add)
		byID.add(id, &f, (*failure).add)
	}, col.Broker.To(&of.broker), originPosition.To(&of.position), col.ID.To(&id), inDeadTopic.To(&f.dead), unnamed.To(&f.loose),
		expr.Or(col.ReconsumeTimes.Above(0), inDeadTopic).To(&f.failed))
	if err == nil && slices.ContainsFunc(byOriginal.values, func(f failure) bool { return f.failed && f.loose }) {
		byOriginal = fold[original, failure]{}
		err = s.each(ctx, storedIn(q), func() {
			if i, hasCopies := byID.index[id]; hasCopies {
				byOriginal.add(of, &byID.values[i], (*failure).add)
				delete(byID.index, id) // a message that was sent twice counts once
			}
		}, col.Broker.To(&of.broker), col.Position.To(&of.position), col.ID.To(&id))
	}
	bounds = slices.Sorted(slices.Values(bounds))
	var counts fold[trail.FailedCount, trail.FailedCount]
	for i, of := range byOriginal.keys {
		key := trail.FailedCount{Broker: of.broker, Bound: -1, Dead: byOriginal.values[i].dead}
		if after := sort.Search(len(bounds), func(j int) bool { return bounds[j] > of.position }); after > 0 {
			key.Bound = bounds[after-1]
		}
		if byOriginal.values[i].failed {
			counts.at(key, func() trail.FailedCount { return key }).Messages++
		}
	}
	return counts.values, err
}

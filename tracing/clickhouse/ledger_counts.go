package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// groupRanges matches the deliveries or the settlements of a query's group, topic and period in some queues, each once.
func groupRanges(t *heldTable, q trail.LedgerQuery, queues expr.Bool) string {
	return t.between(q.FromMicros, q.ToMicros, ofGroup(q), isFirstPiece, queues).condition().SQL
}

const isDeadLetter = "startsWith(topic, '" + trail.DeadPrefix + "')"

// maxChainAttempts is the most attempts that a regular chain has.
const maxChainAttempts = 60

// chainsSQL checks that a message's attempts are numbered from 1 to n by setting one bit for each.
var chainsSQL = `
SELECT toInt64(count()), toInt64(countIf(dead)), toInt64(countIf(odd OR n > ` + strconv.Itoa(maxChainAttempts) + ` OR bitCount(attempts) != n OR highest != n)),
	minIf(lo, n > 0), maxIf(hi + 1, n > 0), toInt64(sum(hashes) - sumIf(intHash64(last), NOT dead))
FROM (
	SELECT countIf(topic = $retry AS retried) AS n, max(` + isDeadLetter + ` AS letter) AS dead,
		groupBitOrIf(bitShiftLeft(toUInt64(1), least(abs(reconsume_times), 63)), retried AND reconsume_times > 0) AS attempts,
		maxIf(reconsume_times, NOT letter) AS highest, argMaxIf(queue_offset, reconsume_times, retried) AS last,
		minIf(queue_offset, retried) AS lo, maxIf(queue_offset, retried) AS hi, sumIf(intHash64(queue_offset), retried) AS hashes,
		max(resent_from != '' OR pop_group != '' OR retried AND queue_id != 0 OR appended >= $until) AS odd
	FROM {messages:Table} WHERE $copies GROUP BY ` + originPosition.SQL + `)`

// CountChains implements trail.Counter.
func (reader *Reader) CountChains(ctx context.Context, q trail.LedgerQuery, of *trail.Origins, until int64) (c trail.Chains, err error) {
	s := reader.ledgers()
	sql := strings.NewReplacer("$retry", expr.Quote(q.RetryTopics()[0]), "$until", expr.Micros(until), "$copies", copiesFrom(q, of).condition().SQL).Replace(chainsSQL)
	err = s.stream(ctx, scanning(&c.Messages, &c.Dead, &c.Irregular, &c.Retries.From, &c.Retries.To, &c.Failed), sql)
	return c, err
}

// sendBacksSQL joins each offset that was sent back to the delivery and the acknowledgment that contain it.
const sendBacksSQL = `
SELECT toInt64(count()), toInt64(countIf(acked - delivered >= $late)), toInt64(sum(intHash64(failed)))
FROM (
	SELECT DISTINCT queue_id AS queue, from_offset AS failed FROM {settlements:Table}
	WHERE $settled AND $sentBack AND from_offset >= $from AND from_offset < $to
) AS returned
ASOF JOIN (
	SELECT queue_id AS d_queue, from_offset AS d_first, toUnixTimestamp64Micro(sent) AS delivered FROM {deliveries:Table}
	WHERE $delivered AND to_offset > greatest(from_offset, $from)
) AS d ON queue = d_queue AND failed >= d_first
ASOF JOIN (
	SELECT queue_id AS a_queue, from_offset AS a_first, toUnixTimestamp64Micro(at) AS acked FROM {settlements:Table}
	WHERE $settled AND $acked AND to_offset > greatest(from_offset, $from)
) AS a ON queue = a_queue AND failed >= a_first`

// CountSendBacks implements trail.Counter.
func (reader *Reader) CountSendBacks(ctx context.Context, q trail.SendBackQuery) (n trail.SendBacks, err error) {
	s := reader.ledgers()
	sentBack := outcomeIn(fate.SentBack).SQL
	if q.Of != nil {
		copies := copiesFrom(q.Originals, q.Of).and(col.Topic.Is(q.Topic))
		sentBack += " AND from_offset IN (" + copies.sql(col.QueueOffset.To(new(int64))) + ")"
	}
	queues, from, to := spanBounds(q.Spans)
	sql := strings.NewReplacer("$from", from, "$to", to, "$late", strconv.FormatInt(q.LateMicros, 10),
		"$sentBack", sentBack, "$acked", outcomeIn(fate.Acknowledged).SQL,
		"$settled", groupRanges(settlementRows, q.LedgerQuery, queues), "$delivered", groupRanges(deliveryRows, q.LedgerQuery, queues)).Replace(sendBacksSQL)
	err = s.stream(ctx, scanning(&n.Messages, &n.Late, &n.Checksum), sql)
	return n, err
}

// CountRecords implements trail.Counter.
func (reader *Reader) CountRecords(ctx context.Context, q trail.LedgerQuery, spans []trail.Span) (all []trail.RecordCount, err error) {
	s := reader.ledgers()
	queues, from, to := spanBounds(spans)
	count := func(table *heldTable, outcome, filtering string) string {
		return fmt.Sprintf("WITH %s AS first, %s AS next, greatest(from_offset, first) AS lo, least(to_offset, next) AS hi"+
			" SELECT %s AS kind, sum(intHash64(hi) - intHash64(lo)) = any(intHash64(next) - intHash64(first)) AND min(from_offset) >= 0,"+
			" %s FROM %s WHERE %s AND lo < hi GROUP BY queue_id, kind", from, to, outcome, filtering, tableParam(table.name),
			groupRanges(table, q, queues))
	}
	var c trail.RecordCount
	err = s.stream(ctx, appending(&all, &c, &c.Outcome, &c.Whole, &c.Filtered, &c.Unlisted, &c.Inexact),
		count(deliveryRows, "toLowCardinality('')", "toInt64(sum(if(hi - lo < to_offset - from_offset AS crosses,"+
			" arrayCount(o -> o >= lo AND o < hi, skipped), filtered))), max(filtered > length(skipped) AS unlisted), max(crosses AND unlisted)")+
			" UNION ALL "+count(settlementRows, "outcome", "toInt64(0), toUInt8(0) AS a1, toUInt8(0) AS a2"))
	return all, err
}

// CountTags implements trail.Counter.
func (reader *Reader) CountTags(ctx context.Context, q trail.LedgerQuery, broker string) (map[string]int64, error) {
	s := reader.ledgers()
	var tag string
	var n int64
	all := map[string]int64{}
	tagged := storedIn(q).and(col.Broker.Is(broker)).streamed()
	tagged.storedLimit = strconv.Itoa(trail.MaxTags)
	return all, s.each(ctx, tagged, func() {
		if _, known := all[tag]; known || len(all) < trail.MaxTags {
			all[tag] += n
		}
	}, col.Tag.To(&tag), expr.Count(&n))
}

// A failure sums up some copies of a message.
type failure struct {
	newest int64 // twice the store time of the newest copy, plus 1 if that is a dead letter
	failed int64 // the retries and dead letters, as opposed to replays
	loose  int64
}

func (f *failure) fields(unnamed expr.Bool) []expr.Output {
	return []expr.Output{col.Appended.Micros().Times(2).Plus(inDeadTopic.Number()).Max(&f.newest),
		expr.CountIf(expr.Or(col.ReconsumeTimes.Above(0), inDeadTopic), &f.failed), expr.CountIf(unnamed, &f.loose)}
}

func (f *failure) add(more *failure) {
	f.newest = max(f.newest, more.newest)
	f.failed += more.failed
	f.loose += more.loose
}

// An original identifies a stored message.
type original struct {
	broker   string
	position int64
}

// CountFailed implements trail.Counter. It reads the topic's own rows only if some copies are loose; see trail.Origins.
func (reader *Reader) CountFailed(ctx context.Context, q trail.LedgerQuery, bounds []int64) ([]trail.FailedCount, error) {
	s := reader.ledgers()
	unnamed, err := s.unnamed(ctx, q)
	if err != nil {
		return nil, err
	}
	bounds = slices.Sorted(slices.Values(bounds))
	var counts fold[trail.FailedCount, trail.FailedCount]
	anyLoose := false
	count := func(of original, f *failure) {
		if f.failed == 0 {
			return
		}
		anyLoose = anyLoose || f.loose > 0
		key := trail.FailedCount{Broker: of.broker, Bound: -1, Dead: f.newest%2 == 1}
		if after, _ := slices.BinarySearch(bounds, of.position+1); after > 0 {
			key.Bound = bounds[after-1]
		}
		counts.at(key, func() trail.FailedCount { return key }).Messages++
	}
	var of original
	fields := []expr.Output{col.Broker.To(&of.broker), originPosition.To(&of.position)}
	err = eachFailure(ctx, s, copiesOf(q), unnamed, &of, fields, count)
	if err == nil && anyLoose {
		counts = fold[trail.FailedCount, trail.FailedCount]{}
		err = s.failuresByID(ctx, q, count)
	}
	return counts.values, err
}

// eachFailure sums up the copies that have the same key, which fields sets. Millions of messages can fail, so it keeps only the sums
// of the newest rows, which the server does not group.
func eachFailure[K comparable](ctx context.Context, s ledgers, copies scan, unnamed expr.Bool, key *K, fields []expr.Output, visit func(K, *failure)) error {
	var f failure
	outputs := append(f.fields(unnamed), fields...)
	groupedTo, err := s.groupedTo(ctx, &copies, outputs)
	if err != nil {
		return err
	}
	grouped, newest := copies, copies
	grouped.to, newest.from = groupedTo, max(copies.from, groupedTo)
	var sums fold[K, failure]
	if err := s.each(ctx, newest, func() { sums.add(*key, &f, (*failure).add) }, outputs...); err != nil {
		return err
	}
	err = s.each(ctx, grouped, func() {
		if i, hasNewer := sums.index[*key]; hasNewer {
			sums.values[i].add(&f)
		} else {
			visit(*key, &f)
		}
	}, outputs...)
	for i, key := range sums.keys {
		visit(key, &sums.values[i])
	}
	return err
}

// maxLooseFailures limits the messages whose copies are matched by ID. Each takes about 100 bytes.
const maxLooseFailures = 1_000_000

// failuresByID visits the original of each of the group's copies, which it finds by its message ID.
func (s ledgers) failuresByID(ctx context.Context, q trail.LedgerQuery, visit func(original, *failure)) error {
	var id string
	byID := map[string]failure{}
	err := eachFailure(ctx, s, copiesOf(q), expr.False, &id, []expr.Output{col.ID.To(&id)}, func(id string, f *failure) {
		if len(byID) <= maxLooseFailures {
			byID[id] = *f
		}
	})
	if err != nil {
		return err
	}
	if len(byID) > maxLooseFailures {
		return fmt.Errorf("%w: more than %d messages have failed, and clients have stored some retries", trail.ErrTooLarge, maxLooseFailures)
	}
	hasCopies, err := s.withIDOf(ctx, copiesOf(q))
	if err != nil {
		return err
	}
	var of original
	return s.each(ctx, storedIn(q).and(hasCopies).streamed(), func() {
		if f, isFirst := byID[id]; isFirst {
			visit(of, &f)
			delete(byID, id) // a message that was sent twice counts once
		}
	}, col.Broker.To(&of.broker), col.Position.To(&of.position), col.ID.To(&id))
}

// Moves implements trail.Counter.
func (reader *Reader) Moves(ctx context.Context, q trail.LedgerQuery) ([]trail.Settlement, error) {
	s := reader.ledgers()
	moves := settlementRows.between(q.FromMicros, q.ToMicros, outcomeIn(fate.Reset, fate.Began, fate.Rewound), ofGroup(q), isFirstPiece)
	return list(ctx, s.snapshot, moves.atMost(trail.HistoryRows, ascending(col.Position)).streamed(), func(t *trail.Settlement) []expr.Output {
		return []expr.Output{col.Broker.To(&t.Broker), col.QueueID.To(&t.QueueID), col.FromOffset.To(&t.From), col.ToOffset.To(&t.To)}
	})
}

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

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// storedIn returns the scan for the messages of a query.
func storedIn(q trail.LedgerQuery) scan {
	return messageRows.between(q.FromMicros, q.ToMicros, col.Topic.Is(q.Topic))
}

// ofGroup matches the deliveries or settlements of a query's group and topic.
func ofGroup(q trail.LedgerQuery) expr.Bool {
	return expr.And(col.Topic.Is(q.Topic), col.Group.Is(q.Group))
}

// ofBroker matches the rows of the spans' broker group, and those of older versions, which do not name theirs.
func ofBroker(spans []trail.Span) expr.Bool { return col.Broker.In(spans[0].Broker, "") }

// Basis implements trail.Ledger.
func (reader *Reader) Basis(ctx context.Context, q trail.LedgerQuery) (trail.Basis, error) {
	s := reader.ledgers()
	v, err := s.view(ctx)
	if err != nil {
		return trail.Basis{}, err
	}
	s.focusOn(ctx, ledgerFocus(&q))
	b := trail.Basis{ShippedToMicros: v.ShippedToMicros}
	err = parallel(ctx, []func(context.Context) error{
		func(ctx context.Context) error {
			past, err := s.past(ctx, q.FromMicros, time.Now().UnixMicro())
			if err == nil {
				err = s.refineJournalGaps(ctx, &past)
			}
			b.Coverage = past.Coverage
			return err
		},
		func(ctx context.Context) (err error) { b.Repeated, err = s.repeatedSends(ctx, q); return err },
		func(ctx context.Context) (err error) {
			unread := expr.And(col.Kind.Is(trail.DeletedUnread), col.Group.Is(q.Group), col.Topic.In(append(q.RetryTopics(), q.Topic)...))
			deletions := eventRows.since(q.FromMicros, expr.Or(expr.And(isTopicDeletion, col.Topic.Is(q.Topic)), unread))
			b.Events, err = list(ctx, s.snapshot, deletions.atMost(trail.HistoryRows, oldestFirst(col.At)), eventFields)
			return err
		},
	})
	b.Coverage.Add(behindGap(b.ShippedToMicros))
	if n := len(b.Events); n == trail.HistoryRows {
		b.Coverage.Add(trail.Gap{Code: trail.GapTruncated, Source: trail.SourceJournal, FromMicros: b.Events[n-1].AtMicros})
	}
	return b, err
}

// Stored implements trail.Ledger.
func (reader *Reader) Stored(ctx context.Context, q trail.LedgerQuery, step int64) ([]trail.Tally, error) {
	s := reader.ledgers()
	all, err := s.tallies(ctx, storedIn(q), step, math.MaxInt32)
	slices.SortFunc(all, func(a, b trail.Tally) int {
		return cmp.Or(trail.CompareQueues(a.QueueRef, b.QueueRef), cmp.Compare(a.From, b.From), cmp.Compare(a.FirstMicros, b.FirstMicros))
	})
	return all, err
}

// hulls returns the smallest range for each queue that includes all its spans.
func hulls(spans []trail.Span) *fold[int32, trail.Range] {
	byQueue := &fold[int32, trail.Range]{}
	for _, s := range spans {
		byQueue.add(s.QueueID, &s.Range, func(sum, more *trail.Range) { *sum = hull(*sum, *more) })
	}
	return byQueue
}

// spanBounds returns the condition for the queues of the spans, and the SQL for the bounds of the span in a row's queue.
// Several spans of a queue count as one that includes them all.
func spanBounds(spans []trail.Span) (inQueues expr.Bool, from, to string) {
	var queues, starts, ends []int64
	byQueue := hulls(spans)
	for i, r := range byQueue.values {
		queues, starts, ends = append(queues, int64(byQueue.keys[i])), append(starts, r.From), append(ends, r.To)
	}
	of := func(values []int64) string {
		return "transform(queue_id, CAST(" + expr.NumberArray(queues) + ", 'Array(Int32)'), CAST(" + expr.NumberArray(values) + ", 'Array(Int64)'), toInt64(0))"
	}
	return expr.And(ofBroker(spans), col.QueueID.In(queues...)), of(starts), of(ends)
}

// Cells implements trail.Ledger.
func (reader *Reader) Cells(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, step int64, visit func(*trail.Cell) error) error {
	s := reader.ledgers()
	wanted := hulls(spans)
	visitWanted := func(c *trail.Cell) error {
		if r := wanted.at(c.QueueID, zero); spans != nil && (c.To <= r.From || c.From >= r.To) {
			return nil
		}
		return visit(c)
	}
	for _, t := range []*heldTable{deliveryRows, settlementRows} {
		rows := t.between(q.FromMicros, q.ToMicros, ofGroup(q), isFirstPiece).streamed()
		if spans != nil {
			queues, from, to := spanBounds(spans)
			rows = rows.and(queues)
			rows.having = "max(to_offset) > " + from + " AND min(from_offset) < " + to
		}
		if err := s.cells(ctx, rows, step, visitWanted); err != nil {
			return err
		}
	}
	return nil
}

// cells summarizes a scan of the deliveries or the settlements. There can be millions of cells, so it keeps only those
// that may come in several parts: the first interval's, and those from the last stored one on.
func (s ledgers) cells(ctx context.Context, q scan, length int64, visit func(*trail.Cell) error) error {
	type key struct {
		broker, client, outcome, protocol, subscription string
		queue                                           int32
		step                                            int64
	}
	type sum struct {
		chain
		filtered, first, last int64
	}
	var c trail.Cell
	finish := func(k *key, v *sum) error {
		c = trail.Cell{Span: trail.Span{Broker: k.broker, QueueID: k.queue, Range: v.Range}, Outcome: k.outcome, Client: k.client,
			Protocol: k.protocol, Subscription: k.subscription, Whole: v.linked() && v.From >= 0, Filtered: v.filtered > 0,
			FirstMicros: v.first, LastMicros: v.last}
		return visit(&c)
	}
	var k key
	var v sum
	var parts fold[key, sum]
	q, step := q.bySteps(length, &k.step)
	outputs := append(v.fields(), step, col.Broker.To(&k.broker), col.QueueID.To(&k.queue), col.Client.To(&k.client),
		q.table.at.Min(&v.first), q.table.at.Max(&v.last))
	if q.table == deliveryRows {
		outputs = append(outputs, col.Protocol.To(&k.protocol), col.Subscription.To(&k.subscription), col.Filtered.Sum(&v.filtered))
	} else {
		outputs = append(outputs, col.Outcome.To(&k.outcome))
	}
	storedTo, err := s.groupedTo(ctx, &q, outputs)
	if err != nil {
		return err
	}
	err = s.read(ctx, q, func() error {
		if whole := length > 0 && q.from/length < k.step && k.step < storedTo/length; whole {
			return finish(&k, &v)
		}
		parts.add(k, &v, func(all, more *sum) {
			all.add(&more.chain)
			all.filtered, all.first, all.last = all.filtered+more.filtered, min(all.first, more.first), max(all.last, more.last)
		})
		return nil
	}, outputs...)
	for i := 0; err == nil && i < len(parts.keys); i++ {
		err = finish(&parts.keys[i], &parts.values[i])
	}
	return err
}

// compacted is the order for a stream that picks a few texts from many messages. Without a sort, the memory that the embedded
// engine counts for such a query grows with the rows that it has read.
var compacted = ascending(col.Position)

// maxTerms limits the spans in one call of atOffsets. The server tests each row against all of them.
const maxTerms = 64

// atOffsets returns the condition for the messages in any of the spans.
func atOffsets(spans []trail.Span) expr.Bool {
	terms := make([]expr.Bool, len(spans))
	for i, span := range spans {
		terms[i] = expr.And(col.QueueID.Is(int64(span.QueueID)), col.QueueOffset.AtLeast(span.From), col.QueueOffset.Below(span.To))
	}
	return expr.And(ofBroker(spans), expr.Or(terms...))
}

// maxListedPieces limits the buckets that inBuckets lists. The server generates a longer list itself.
const maxListedPieces = 100

// inBuckets returns the condition for the pieces in the buckets that the spans touch, and for the ranges that have no
// bucket.
func inBuckets(spans []trail.Span) expr.Bool {
	var numbers, tuples []string
	byQueue := map[int64]trail.Offsets{}
	lowest, highest := int64(math.MaxInt64), int64(0)
	for _, s := range spans {
		first, last := s.From/bucketSize, (s.To-1)/bucketSize
		numbers = append(numbers, fmt.Sprintf("%d_%d_%d", s.QueueID, first, last+1))
		lowest, highest = min(lowest, first), max(highest, last)
		tuples = append(tuples, fmt.Sprintf("(%d,%d)", s.QueueID, noBucket))
		for b := first; b <= last && len(tuples) <= maxListedPieces; b++ {
			tuples = append(tuples, fmt.Sprintf("(%d,%d)", s.QueueID, b))
		}
		buckets := byQueue[int64(s.QueueID)]
		buckets.Add(first, last+1)
		byQueue[int64(s.QueueID)] = buckets
	}
	pieces := strings.Join(tuples, ",")
	if len(tuples) > maxListedPieces {
		pieces = fmt.Sprintf("SELECT toInt32(n[1]), arrayJoin(arrayPushBack(range(n[2], n[3]), %d)) FROM (SELECT"+
			" arrayMap(x -> toInt64(x), splitByChar('_', arrayJoin(%s))) AS n)", noBucket, expr.Array(numbers))
	}
	sql := fmt.Sprintf("($2 BETWEEN %d AND %d OR $2 = %d) AND ($1, $2) IN (%s)", lowest, highest, noBucket, pieces)
	return expr.And(ofBroker(spans), col.QueueID.TestWith(col.Bucket, sql, func(queue, bucket int64) bool {
		buckets, wanted := byQueue[queue]
		return wanted && (bucket == noBucket || buckets.Has(bucket))
	}))
}

// pieceOf returns the part of a range for which its piece in a bucket stands.
func pieceOf(from, to, bucket int64) trail.Range {
	if bucket == noBucket {
		return trail.Range{From: from, To: to}
	}
	return trail.Range{From: max(from, bucket*bucketSize), To: min(to, (bucket+1)*bucketSize)}
}

// Messages implements trail.Ledger.
func (reader *Reader) Messages(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, visit func(*trail.Message)) error {
	s := reader.ledgers()
	var m trail.Message
	for spans := range slices.Chunk(spans, maxTerms) {
		err := s.each(ctx, storedIn(q).and(atOffsets(spans)).streamed(), func() { visit(&m) },
			col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Appended.To(&m.AppendedMicros), col.Tag.To(&m.Tag))
		if err != nil {
			return err
		}
	}
	return nil
}

// Deliveries implements trail.Ledger.
func (reader *Reader) Deliveries(ctx context.Context, q trail.LedgerQuery, spans []trail.Span,
	visit func(*trail.Delivery, trail.Range) error) error {
	s := reader.ledgers()
	var d trail.Delivery
	var bucket int64
	return s.read(ctx, deliveryRows.between(q.FromMicros, q.ToMicros, ofGroup(q), inBuckets(spans)).streamed(),
		func() error { return visit(&d, pieceOf(d.From, d.To, bucket)) },
		append(ledgerDeliveryFields(&d), col.Bucket.To(&bucket))...)
}

func ledgerDeliveryFields(d *trail.Delivery) []expr.Output {
	return []expr.Output{col.QueueID.To(&d.QueueID), col.FromOffset.To(&d.From), col.ToOffset.To(&d.To), col.Sent.To(&d.SentMicros),
		col.Client.To(&d.Client), col.Protocol.To(&d.Protocol), col.Filtered.To(&d.Filtered), col.Subscription.To(&d.Subscription),
		col.Skipped.To(&d.Skipped)}
}

// Settlements implements trail.Ledger.
func (reader *Reader) Settlements(ctx context.Context, q trail.LedgerQuery, spans []trail.Span,
	visit func(*trail.Settlement, trail.Range) error) error {
	s := reader.ledgers()
	var t trail.Settlement
	var bucket int64
	return s.read(ctx, settlementRows.between(q.FromMicros, q.ToMicros, ofGroup(q), inBuckets(spans)).streamed(),
		func() error { return visit(&t, pieceOf(t.From, t.To, bucket)) },
		append(ledgerSettlementFields(&t), col.Bucket.To(&bucket))...)
}

func ledgerSettlementFields(t *trail.Settlement) []expr.Output {
	return []expr.Output{col.QueueID.To(&t.QueueID), col.FromOffset.To(&t.From), col.ToOffset.To(&t.To), col.Outcome.To(&t.Outcome),
		col.Client.To(&t.Client), col.At.To(&t.AtMicros), col.Position.To(&t.Position)}
}

// Identify implements trail.Ledger.
func (reader *Reader) Identify(ctx context.Context, q trail.LedgerQuery, span trail.Span, offsets []int64,
	visit func(*trail.Message)) error {
	s := reader.ledgers()
	rows := storedIn(q).and(atOffsets([]trail.Span{span}))
	if int64(len(offsets)) < span.To-span.From {
		rows = rows.and(col.QueueOffset.In(offsets...))
	}
	var m trail.Message
	return s.each(ctx, rows.first(0, compacted).streamed(), func() { visit(new(m)) },
		col.QueueOffset.To(&m.QueueOffset), col.ID.To(&m.ID), col.Keys.To(&m.Keys), col.Tag.To(&m.Tag), col.Appended.To(&m.AppendedMicros))
}

// maxKeyListBytes limits the keys in one query. Escaping makes them up to four times as long.
const maxKeyListBytes = 3 << 20

// maxKeysAtOnce limits their number. Each has a hash of up to 14 digits.
const maxKeysAtOnce = 500_000

// WithKeys implements trail.Ledger.
func (reader *Reader) WithKeys(ctx context.Context, q trail.LedgerQuery, keys []string, visit func(string, *trail.Message) error) error {
	s := reader.ledgers()
	for len(keys) > 0 {
		n := 0
		for bytes := 0; n < min(len(keys), maxKeysAtOnce) && bytes < maxKeyListBytes; n++ {
			bytes += len(keys[n]) + 1
		}
		if err := s.withKeys(ctx, q, keys[:n], visit); err != nil {
			return err
		}
		keys = keys[n:]
	}
	return nil
}

func (s ledgers) withKeys(ctx context.Context, q trail.LedgerQuery, keys []string, visit func(string, *trail.Message) error) error {
	wanted := setOf(keys)
	hasKey := col.Keys.Any("arrayExists(k -> k IN (SELECT arrayJoin("+expr.Array(keys)+")), $1)", func(key string) bool { return wanted[key] })
	scans, err := s.scansOfHashes(ctx, q, hashesOf(keys, hashOfName))
	var m trail.Message
	visitKeys := func() (err error) {
		for _, key := range m.Keys {
			if err == nil && wanted[key] {
				err = visit(key, &m)
			}
		}
		return err
	}
	for i := 0; err == nil && i < len(scans); i++ {
		err = s.read(ctx, scans[i].and(hasKey).first(0, compacted), visitKeys, listedFields(&m)...)
	}
	return err
}

// scansOfHashes returns scans that together cover the topic's messages with one of some hashes in the index of places.
func (s ledgers) scansOfHashes(ctx context.Context, q trail.LedgerQuery, hashes []int64) (scans []scan, err error) {
	v, err := s.view(ctx)
	if err != nil {
		return nil, err
	}
	cut := v.cut(messageRows)
	ofTopic := expr.Or(col.Topic.Is(q.Topic), expr.And(inHoldingTopic, col.RealTopic.Is(q.Topic)))
	stored := messageRows.between(q.FromMicros, min(q.ToMicros, cut), ofTopic).streamed()
	places, err := s.places(ctx, hashes, stored.from, stored.to)
	if err != nil {
		return nil, err
	}
	hints, err := s.hints(ctx, places, stored)
	for _, hint := range hints {
		scans = append(scans, stored.narrowed(hint))
	}
	return append(scans, messageRows.between(max(q.FromMicros, cut), q.ToMicros, ofTopic)), err
}

// listedFields has the fields of a message that a list of keys or business IDs has matched.
func listedFields(m *trail.Message) []expr.Output {
	return []expr.Output{col.Keys.To(&m.Keys), col.ID.To(&m.ID), col.Broker.To(&m.Broker), col.Topic.To(&m.Topic), col.QueueID.To(&m.QueueID),
		col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position), col.Tag.To(&m.Tag), col.Timing.To(&m.Timing), col.Appended.To(&m.AppendedMicros)}
}

// maxSubscriptions limits the result of Subscriptions. A group has more than one only while its consumers disagree.
const maxSubscriptions = 100

// Subscriptions implements trail.Ledger.
func (reader *Reader) Subscriptions(ctx context.Context, topic, group string, from, to int64) ([]string, error) {
	s := reader.ledgers()
	var subscription string
	seen := map[string]bool{}
	err := s.each(ctx, deliveryRows.between(from, to, col.Topic.Is(topic), col.Group.Is(group)), func() { seen[subscription] = true },
		col.Subscription.To(&subscription), expr.Count(new(int64)))
	if len(seen) > maxSubscriptions {
		return nil, fmt.Errorf("%w: the group has more than %d subscriptions", trail.ErrTooLarge, maxSubscriptions)
	}
	return append([]string{}, slices.Sorted(maps.Keys(seen))...), err
}

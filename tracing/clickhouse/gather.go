package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Thousands of queues are too slow to parse and to test as tuples of names. Instead, the hashes of its names give each queue a base
// that is far from all others, so an offset plus its base is one number. Bases can overlap, so such a condition may match other rows too.

// A readerKey identifies a consumer group in a queue.
type readerKey struct {
	trail.QueueRef
	group string
}

// The hashes are shifted by different amounts, so that swapped names give different bases. A base is below 2^60.
const (
	topicShift, brokerShift, groupShift = 6, 7, 8
	queueDistance                       = 1 << 36
)

func shiftedHash(name string, shift int) int64 { return int64(expr.CityHash64(name) >> shift) }

// base returns the base of k in a table. That of the messages does not depend on the group.
func (k readerKey) base(t *heldTable) int64 {
	base := shiftedHash(k.Topic, topicShift) + shiftedHash(k.Broker, brokerShift) + int64(k.QueueID)&math.MaxUint16*queueDistance
	if t != messageRows {
		base += shiftedHash(k.group, groupShift)
	}
	return base
}

// baseOfRow returns the expression for readerKey.base.
func baseOfRow(t *heldTable) expr.Number {
	hash := func(name expr.Text, shift int) expr.Number {
		return name.Measure(fmt.Sprintf("toInt64(bitShiftRight(cityHash64($1), %d))", shift), func(s string) int64 { return shiftedHash(s, shift) })
	}
	queue := col.QueueID.Map("bitAnd(toInt64($1), 65535)", func(id int64) int64 { return id & math.MaxUint16 })
	base := hash(col.Topic, topicShift).Plus(hash(col.Broker, brokerShift)).Plus(queue.Times(queueDistance))
	if t != messageRows {
		base = base.Plus(hash(col.Group, groupShift))
	}
	return base
}

// namedBy returns a condition on the topic and the group that holds for the rows of some keys, and that the index can use.
func namedBy(t *heldTable, keys []readerKey) expr.Bool {
	topics, groups := map[string]bool{}, map[string]bool{}
	for _, k := range keys {
		topics[k.Topic], groups[k.group] = true, true
	}
	if t == messageRows {
		return col.Topic.In(slices.Sorted(maps.Keys(topics))...)
	}
	return expr.And(col.Topic.In(slices.Sorted(maps.Keys(topics))...), col.Group.In(slices.Sorted(maps.Keys(groups))...))
}

// ofReaders returns a condition that holds for the rows of some keys.
func ofReaders(t *heldTable, keys []readerKey) expr.Bool {
	bases := make([]int64, len(keys))
	for i, k := range keys {
		bases[i] = k.base(t)
	}
	slices.Sort(bases)
	return expr.And(namedBy(t, keys), baseOfRow(t).In(slices.Compact(bases)...))
}

// touching returns a condition that holds for the rows whose offsets from first to last, inclusive, include a chosen one.
func touching(t *heldTable, chosen []trail.Chosen, first, last expr.Number) expr.Bool {
	var keys []readerKey
	var ranges []trail.Range
	for _, c := range chosen {
		k := readerKey{c.QueueRef, c.Group}
		keys = append(keys, k)
		for _, r := range c.Offsets {
			ranges = append(ranges, trail.Range{From: k.base(t) + r.From, To: k.base(t) + r.To})
		}
	}
	slices.SortFunc(ranges, func(a, b trail.Range) int { return cmp.Compare(a.From, b.From) })
	var union trail.Offsets
	union.AddAll(ranges)
	// The numbers are doubled. An even mark starts a range, and an odd one follows the last number of a range.
	marks := []int64{math.MinInt64 + 1}
	for _, r := range union {
		marks = append(marks, 2*r.From, 2*r.To-1)
	}
	// If the last mark up to a row's end starts a range, the row ends inside it. Otherwise the row must start before that mark.
	base := baseOfRow(t)
	const test = "arrayExists((mark, start) -> bitAnd(mark, 1) = 0 OR mark > start, [roundDown($1, %s)], [$2])"
	touches := base.Plus(last).Times(2).TestWith(base.Plus(first).Times(2), fmt.Sprintf(test, expr.NumberArray(marks)), func(end, start int64) bool {
		i, _ := slices.BinarySearch(marks, end+1)
		return marks[i-1]&1 == 0 || marks[i-1] > start
	})
	// The rows of early versions do not name their broker group.
	return expr.And(namedBy(t, keys), expr.Or(col.Broker.Is(""), touches))
}

// Gather implements trail.History.
func (reader *Reader) Gather(ctx context.Context, from, to int64, chosen []trail.Chosen, visit trail.GatherVisitor) error {
	s := reader.snapshot()
	var m trail.Message
	rows := messageRows.between(from, to, touching(messageRows, chosen, col.QueueOffset, col.QueueOffset))
	err := s.read(ctx, rows.streamed(), func() error { return visit.Message(&m) }, col.Broker.To(&m.Broker), col.Topic.To(&m.Topic),
		col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Appended.To(&m.AppendedMicros), col.Tag.To(&m.Tag),
		col.OriginTopic.To(&m.OriginTopic), col.ID.To(&m.ID), col.Keys.To(&m.Keys))
	if err != nil {
		return err
	}
	ranges := func(t *heldTable) scan {
		return t.between(from, to, isFirstPiece, touching(t, chosen, col.FromOffset, col.ToOffset.Minus(expr.Int(1)))).streamed()
	}
	var d trail.Delivery
	err = s.read(ctx, ranges(deliveryRows), func() error { return visit.Delivery(&d) },
		append(ledgerDeliveryFields(&d), col.Broker.To(&d.Broker), col.Topic.To(&d.Topic), col.Group.To(&d.Group))...)
	if err != nil {
		return err
	}
	var t trail.Settlement
	return s.read(ctx, ranges(settlementRows), func() error { return visit.Settlement(&t) },
		append(ledgerSettlementFields(&t), col.Broker.To(&t.Broker), col.Topic.To(&t.Topic), col.Group.To(&t.Group))...)
}

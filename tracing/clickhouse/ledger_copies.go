package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// positionDigits is the length of the log position at the end of an offset message ID, which starts with a store key.
const positionDigits = 16

// The parts of the offset message ID of a copy's original.
var (
	originPosition = col.OriginID.Measure("if(hex(unhex(right($1, 16))) = upper(right($1, 16)),"+
		" reinterpretAsInt64(reverse(unhex(right($1, 16)))), 0)", positionIn)
	originStore = col.OriginID.Map("substring($1, 1, length($1) - 16)", func(id string) string { return id[:max(len(id)-positionDigits, 0)] })
)

// positionIn returns the log position in an offset message ID. A client can set any text as the origin ID. If it does not end
// in hexadecimal bytes, the position is 0, as for a missing ID. The query checks this too, because the result of unhex for
// other text depends on ClickHouse's version.
func positionIn(id string) int64 {
	digits := id[max(len(id)-positionDigits, 0):]
	position, err := strconv.ParseUint(digits, 16, 64)
	if err != nil || len(digits)%2 == 1 {
		return 0
	}
	return int64(position)
}

// copiesOf returns the scan for the group's copies of the topic's messages. The name of a pop retry topic can
// belong to several groups.
func copiesOf(q trail.LedgerQuery) scan {
	retries := q.RetryTopics()
	ofGroup := expr.Or(col.Topic.In(retries[0], trail.DeadPrefix+q.Group), expr.And(col.Topic.In(retries[1:]...), col.PopGroup.Is(q.Group)),
		expr.And(inParkingTopic, col.RealTopic.In(retries...)))
	return messageRows.since(q.FromMicros, ofGroup, col.OriginTopic.In(q.Topic, "")).streamed()
}

// unnamed returns the condition that matches copies whose origin ID does not identify their original. Either it is not
// a position in the copy's own log, or it may have been inherited from a message that was forwarded to the topic.
func (s ledgers) unnamed(ctx context.Context, q trail.LedgerQuery) (expr.Bool, error) {
	type key struct{ trail.LedgerQuery }
	return shared(ctx, s.snapshot, key{q}, func() (expr.Bool, error) {
		forwarded, err := s.withIDOf(ctx, messageRows.since(q.FromMicros, col.Topic.Is(q.Topic), col.OriginID.IsNot("")))
		if err != nil {
			return expr.False, err
		}
		var store expr.Tuple
		stores := map[expr.Tuple]bool{} // those that the topic's messages have
		cells := messageRows.between(q.FromMicros/trail.CellMicros*trail.CellMicros, roundUp(q.ToMicros, trail.CellMicros), col.Topic.Is(q.Topic))
		err = s.each(ctx, cells.fromTotals(), func() { stores[store] = true },
			col.Broker.To(&store.Texts[0]), col.StoreKey.To(&store.Texts[1]), expr.Count(new(int64)))
		short := col.OriginID.Test("length($1) < 32", func(id string) bool { return len(id) < 32 })
		ofOtherLog := expr.Not(expr.Or(originStore.Equals(col.StoreKey), expr.TupleIn([]expr.Text{col.Broker, originStore}, nil, stores)))
		noPosition := originPosition.Is(0) // a log starts with a record's header
		return expr.Or(short, ofOtherLog, noPosition, forwarded), err
	})
}

// CountCopies implements trail.Ledger.
func (reader *Reader) CountCopies(ctx context.Context, q trail.LedgerQuery, width int64) ([]trail.CopyCount, error) {
	s := reader.ledgers()
	unnamed, err := s.unnamed(ctx, q)
	if err != nil {
		return nil, err
	}
	var c trail.CopyCount
	var n int64
	var all fold[trail.CopyCount, trail.CopyCount]
	err = s.each(ctx, copiesOf(q), func() {
		key := c
		key.Position *= width
		if key.Loose {
			key.Position = 0
		}
		all.at(key, func() trail.CopyCount { return key }).Copies += n
	}, col.Broker.To(&c.Broker), unnamed.To(&c.Loose), originPosition.Over(width).To(&c.Position), col.Appended.Minute().To(&c.Minute), expr.Count(&n))
	return all.values, err
}

// looseIDs returns the condition for the rows that have the ID of a loose copy.
func (s ledgers) looseIDs(ctx context.Context, q trail.LedgerQuery) (expr.Bool, error) {
	unnamed, err := s.unnamed(ctx, q)
	if err != nil {
		return expr.False, err
	}
	return s.withIDOf(ctx, copiesOf(q).and(unnamed))
}

// copiesFrom returns the scan for the copies of the selected originals.
func copiesFrom(q trail.LedgerQuery, of *trail.Origins) scan {
	origins := originPosition.Test(fmt.Sprintf("$1 BETWEEN %d AND %d", of.Positions.From, of.Positions.To-1),
		func(p int64) bool { return of.Positions.From <= p && p < of.Positions.To })
	if of.Only != nil {
		origins = originPosition.In(of.Only...)
	}
	return copiesOf(q).and(col.Broker.Is(of.Broker), inMinutes(of.Minutes), origins)
}

// readLinks visits the rows of a scan, which set l. Loose copies and their originals also get their IDs.
func (s ledgers) readLinks(ctx context.Context, q scan, loose bool, l *trail.Link, visit func(*trail.Link) error, outputs ...expr.Output) error {
	var storeKey string
	outputs = append(outputs, col.QueueID.To(&l.QueueID), col.QueueOffset.To(&l.QueueOffset), col.Appended.To(&l.AppendedMicros),
		col.Position.To(&l.Position))
	if loose {
		outputs = append(outputs, col.Broker.To(&l.Broker), col.ID.To(&l.ID), col.StoreKey.To(&storeKey))
	}
	return s.read(ctx, q.streamed(), func() error {
		if loose {
			l.OffsetID = offsetID(storeKey, l.Position)
		}
		return visit(l)
	}, outputs...)
}

// Derived implements trail.Ledger.
func (reader *Reader) Derived(ctx context.Context, q trail.LedgerQuery, of *trail.Origins, visit func(*trail.Link) error) error {
	s := reader.ledgers()
	var l trail.Link
	outputs := []expr.Output{col.ResentFrom.To(&l.ResentFrom), col.ResentChange.To(&l.ResentChange), col.Topic.To(&l.Topic), col.Tag.To(&l.Tag),
		col.ReconsumeTimes.To(&l.ReconsumeTimes), originPosition.To(&l.OriginPosition)}
	if of != nil {
		l.Broker = of.Broker
		return s.readLinks(ctx, copiesFrom(q, of), false, &l, visit, outputs...)
	}
	loose, err := s.looseIDs(ctx, q)
	if err != nil {
		return err
	}
	return s.readLinks(ctx, copiesOf(q).and(loose).first(0, copyOrder), true, &l, visit, append(outputs, col.OriginID.To(&l.OriginID))...)
}

// Originals implements trail.Ledger.
func (reader *Reader) Originals(ctx context.Context, q trail.LedgerQuery, of *trail.Origins, visit func(*trail.Link) error) error {
	s := reader.ledgers()
	l := trail.Link{Topic: q.Topic}
	if of == nil {
		loose, err := s.looseIDs(ctx, q)
		if err != nil {
			return err
		}
		return s.readLinks(ctx, storedIn(q).and(loose).first(0, compacted), true, &l, visit)
	}
	copies, origin := copiesFrom(q, of), func(position *int64) []expr.Output { return []expr.Output{originPosition.To(position)} }
	positions, few, err := listFew(ctx, s.snapshot, copies, maxJoinedNumbers, origin)
	if err != nil {
		return err
	}
	named := expr.OnServer("position IN (" + copies.sql(origin(new(int64))...) + ")")
	if few {
		slices.Sort(positions)
		named = col.Position.In(slices.Compact(positions)...)
	}
	l.Broker = of.Broker
	return s.readLinks(ctx, storedIn(q).and(col.Broker.Is(of.Broker), named), false, &l, visit)
}

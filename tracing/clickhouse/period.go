package clickhouse

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A period reads the totals of one call of Reader.Period.
type period struct {
	s     *Reader
	q     trail.HistoryQuery
	visit trail.PeriodVisitor
	rows  int64 // visited
}

// Period implements trail.History.
func (s *Reader) Period(ctx context.Context, q trail.HistoryQuery, visit trail.PeriodVisitor) (rows int64, err error) {
	p := &period{q: q, visit: visit}
	p.s, err = s.steady(ctx)
	for _, read := range []func(context.Context) error{p.events, p.tallies, p.deliveries, p.settlements} {
		if err == nil {
			err = read(ctx)
		}
	}
	return p.rows, err
}

func (p *period) events(ctx context.Context) error {
	var e trail.Event
	events := eventRows.between(p.q.FromMicros, p.q.ToMicros, col.Kind.In(trail.AboutTopic, "group", trail.DeletedUnread))
	return p.s.each(ctx, events.first(0, oldestFirst(col.At)).streamed(), func() { p.visit.Event(&e) }, eventFields(&e)...)
}

func (p *period) tallies(ctx context.Context) error {
	sent := messageRows.between(p.q.FromMicros, p.q.ToMicros, expr.Not(col.Topic.HasPrefix("%")), col.PopGroup.Is(""), isReadable)
	all, err := p.s.tallies(ctx, sent, trail.CellMicros, message.LiteQueues)
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b trail.Tally) int { return cmp.Compare(a.FirstMicros, b.FirstMicros) })
	for i := range all {
		p.visit.Tally(&all[i])
	}
	p.rows += int64(len(all))
	return nil
}

// A cellKey identifies the deliveries of a group that have one subscription, or its settlements that have one outcome, in a queue and a cell.
type cellKey struct {
	queueStep
	group, kind string
}

func (k *cellKey) fields(t *heldTable, kind expr.Text) []expr.Output {
	return append(queueFields(&k.QueueRef), cell(t.at).To(&k.step), col.Group.To(&k.group), kind.To(&k.kind))
}

func (p *period) ranges(t *heldTable) scan {
	return t.between(p.q.FromMicros, p.q.ToMicros, isFirstPiece, col.Group.IsIfSet(p.q.Group)).streamed()
}

// maxListedBytes limits the text of the cells that a query names. With more, it names only their queues.
const maxListedBytes = maxSQL / 2

func fitsInQuery(tuples map[expr.Tuple]bool) bool {
	const ofNumbers = 48
	size := 0
	for t := range tuples {
		size += 2*(len(t.Texts[0])+len(t.Texts[1])) + ofNumbers // texts are sent in hex
	}
	return size <= maxListedBytes
}

// inCells narrows a scan down to some cells. It may still match the rows of others.
func inCells(q scan, cells map[cellKey]bool) scan {
	exact, queues := map[expr.Tuple]bool{}, map[expr.Tuple]bool{}
	from, to := int64(recent.Never), int64(0)
	for k := range cells {
		start := k.step * trail.CellMicros
		from, to = min(from, start), max(to, start+trail.CellMicros)
		queue := expr.Tuple{Texts: [2]string{k.Topic, k.group}, Numbers: [3]int64{start / 1e6 / 600 * 600, int64(k.QueueID)}}
		queues[queue] = true
		queue.Numbers[2] = k.step
		exact[queue] = true
	}
	q.from, q.to = max(q.from, from), min(q.to, to)
	names, numbers := []expr.Text{col.Topic, col.Group}, []expr.Number{q.table.at.TenMinutes(), col.QueueID, cell(q.table.at)}
	switch {
	case fitsInQuery(exact):
		return q.narrowed(expr.TupleIn(names, numbers, exact))
	case fitsInQuery(queues):
		return q.narrowed(expr.TupleIn(names, numbers[:2], queues))
	}
	return q
}

// deliveryCells returns one delivery for each cell whose deliveries can be merged, oldest first, and the other cells.
func (p *period) deliveryCells(ctx context.Context) (merged []trail.StoredDelivery, irregular map[cellKey]bool, err error) {
	type sum struct {
		chain
		messages, filtered, first int64
		again                     bool // an offset had been delivered before
	}
	var k cellKey
	var v sum
	var sums fold[cellKey, sum]
	err = p.s.each(ctx, p.ranges(deliveryRows).fromTotals(), func() {
		sums.add(k, &v, func(all, more *sum) {
			all.add(&more.chain)
			all.messages, all.filtered = all.messages+more.messages, all.filtered+more.filtered
			all.first, all.again = min(all.first, more.first), all.again || more.again
		})
	}, slices.Concat(k.fields(deliveryRows, col.Subscription), v.fields(), []expr.Output{col.Messages.Sum(&v.messages),
		col.Filtered.Sum(&v.filtered), col.Sent.Min(&v.first), col.AgainTo.Exceeds(col.FromOffset).To(&v.again).As("max($1)")})...)
	irregular, broadcasting := map[cellKey]bool{}, setOf(p.q.Broadcasting)
	for i, k := range sums.keys {
		v := &sums.values[i]
		contiguous := !v.again && v.linked() && v.messages+v.filtered == v.To-v.From
		if !contiguous && !broadcasting[k.group] {
			irregular[k] = true
			continue
		}
		merged = append(merged, trail.StoredDelivery{AgainTo: v.From, Delivery: trail.Delivery{Broker: k.Broker, Topic: k.Topic, QueueID: k.QueueID,
			Group: k.group, Subscription: k.kind, From: v.From, To: v.To, Messages: uint32(v.messages), Filtered: uint32(v.filtered), SentMicros: v.first}})
	}
	slices.SortStableFunc(merged, func(a, b trail.StoredDelivery) int { return compareDeliveries(&a.Delivery, &b.Delivery) })
	return merged, irregular, err
}

func compareDeliveries(a, b *trail.Delivery) int {
	return cmp.Or(cmp.Compare(a.SentMicros, b.SentMicros), cmp.Compare(a.From, b.From))
}

// deliveries visits the merged cells and the rows of the others, in one order.
func (p *period) deliveries(ctx context.Context) error {
	merged, irregular, err := p.deliveryCells(ctx)
	if err != nil {
		return err
	}
	p.rows += int64(len(merged))
	var k cellKey
	var d trail.StoredDelivery
	rows := inCells(p.ranges(deliveryRows), irregular).first(0, ascending(col.Sent.Raw(), col.FromOffset))
	err = p.s.each(ctx, rows, func() {
		if !irregular[k] {
			return
		}
		for ; len(merged) > 0 && compareDeliveries(&merged[0].Delivery, &d.Delivery) <= 0; merged = merged[1:] {
			p.visit.Delivery(&merged[0])
		}
		d.Broker, d.Topic, d.QueueID, d.Group, d.Subscription = k.Broker, k.Topic, k.QueueID, k.group, k.kind
		p.visit.Delivery(&d)
		p.rows++
	}, append(k.fields(deliveryRows, col.Subscription), col.FromOffset.To(&d.From), col.ToOffset.To(&d.To), col.AgainTo.To(&d.AgainTo),
		col.Messages.To(&d.Messages), col.Filtered.To(&d.Filtered), col.Sent.To(&d.SentMicros))...)
	for i := 0; err == nil && i < len(merged); i++ {
		p.visit.Delivery(&merged[i])
	}
	return err
}

func (p *period) visitSettlement(k *cellKey, r trail.Range, at int64) {
	p.visit.Settlement(&trail.Settlement{Broker: k.Broker, Topic: k.Topic, QueueID: k.QueueID, Group: k.group, Outcome: k.kind,
		From: r.From, To: r.To, AtMicros: at})
	p.rows++
}

// settlements reads a cell's rows only if they are neither send-backs nor one contiguous run of acknowledgments.
func (p *period) settlements(ctx context.Context) error {
	type sum struct {
		chain
		last int64
	}
	var k cellKey
	var v sum
	var sums fold[cellKey, sum]
	rows := p.ranges(settlementRows).and(expr.Not(outcomeIn(fate.LeaseChanged)))
	err := p.s.each(ctx, rows.fromTotals(), func() {
		sums.add(k, &v, func(all, more *sum) {
			all.add(&more.chain)
			all.last = max(all.last, more.last)
		})
	}, slices.Concat(k.fields(settlementRows, col.Outcome), v.fields(), []expr.Output{col.At.Max(&v.last)})...)
	if err != nil {
		return err
	}
	irregular := map[cellKey]bool{}
	for i, k := range sums.keys {
		v := &sums.values[i]
		oneRun := k.kind == fate.Acknowledged.Outcome() && v.From >= 0 && v.linked()
		if oneRun || k.kind == fate.SentBack.Outcome() {
			p.visitSettlement(&k, v.Range, v.last)
		} else {
			irregular[k] = true
		}
	}
	return p.irregularSettlements(ctx, inCells(rows, irregular), irregular)
}

// The SQL for the starts and the ends of the union of some ranges. The union has a gap wherever one of the sorted starts is greater than
// the previous one of the sorted ends.
const (
	sortedStarts = "arraySort(groupArray(from_offset))"
	sortedEnds   = "arraySort(groupArray(to_offset))"
	gapsOfUnion  = "arrayMap((a, b) -> a > b, arrayPopFront(" + sortedStarts + "), arrayPopBack(" + sortedEnds + "))"
	unionStarts  = "arrayFilter((x, gap) -> gap, " + sortedStarts + ", arrayPushFront(" + gapsOfUnion + ", 1))"
	unionEnds    = "arrayFilter((x, gap) -> gap, " + sortedEnds + ", arrayPushBack(" + gapsOfUnion + ", 1))"
)

// irregularSettlements visits the union of each cell's acknowledgments, and its other settlements individually. The server forms the
// union of the stored rows, because a consumer that pops has a row for each message.
func (p *period) irregularSettlements(ctx context.Context, rows scan, cells map[cellKey]bool) error {
	type key struct {
		cellKey
		position int64 // 0 for the ranges that can be merged
	}
	type union struct {
		starts, ends []int64
		last         int64
	}
	var k key
	var u union
	var unions fold[key, union]
	position := expr.If(expr.And(outcomeIn(fate.Acknowledged), hasKnownStart), expr.Int(0), col.Position)
	err := p.s.each(ctx, rows, func() {
		if cells[k.cellKey] {
			all := unions.at(k, zero)
			all.starts, all.ends, all.last = append(all.starts, u.starts...), append(all.ends, u.ends...), max(all.last, u.last)
		}
	}, append(k.fields(settlementRows, col.Outcome), position.To(&k.position), col.FromOffset.ToList(&u.starts).Grouped(unionStarts),
		col.ToOffset.ToList(&u.ends).Grouped(unionEnds), col.At.Max(&u.last))...)
	if err != nil {
		return err
	}
	for i, u := range unions.values {
		slices.Sort(u.starts)
		slices.Sort(u.ends)
		first := 0
		for j, end := range u.ends {
			if j+1 == len(u.ends) || u.starts[j+1] > end {
				p.visitSettlement(&unions.keys[i].cellKey, trail.Range{From: u.starts[first], To: end}, u.last)
				first = j + 1
			}
		}
	}
	return nil
}

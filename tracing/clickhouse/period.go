package clickhouse

import (
	"cmp"
	"context"
	"maps"
	"math"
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
	s           histories
	q           trail.HistoryQuery
	visit       trail.PeriodVisitor
	rows        int64            // visited
	settlement  trail.Settlement // reused for each visit
	hasDeletion bool             // of a topic or a group
}

// Period implements trail.History.
func (reader *Reader) Period(ctx context.Context, q trail.HistoryQuery, visit trail.PeriodVisitor) (rows int64, err error) {
	s := reader.histories()
	p := &period{s: s, q: q, visit: visit}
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
	return p.s.each(ctx, events.first(0, oldestFirst(col.At)).streamed(), func() {
		p.hasDeletion = p.hasDeletion || e.Code() == trail.TopicDeleted || e.Code() == trail.GroupDeleted
		p.visit.Event(&e)
	}, eventFields(&e)...)
}

func (p *period) tallies(ctx context.Context) error {
	sent := messageRows.between(p.q.FromMicros, p.q.ToMicros, expr.Not(col.Topic.HasPrefix("%")), col.PopGroup.Is(""), isReadable)
	all, err := p.s.tallies(ctx, sent, trail.CellMicros, message.LiteQueues)
	if err != nil {
		return err
	}
	sorted := make([]*trail.Tally, len(all))
	for i := range all {
		sorted[i] = &all[i]
	}
	slices.SortFunc(sorted, func(a, b *trail.Tally) int {
		if a.FirstMicros != b.FirstMicros {
			return cmp.Compare(a.FirstMicros, b.FirstMicros)
		}
		return trail.CompareQueues(a.QueueRef, b.QueueRef)
	})
	for _, t := range sorted {
		p.visit.Tally(t)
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

// A deliverySum summarizes the deliveries that have the same cellKey.
type deliverySum struct {
	chain
	rows, messages, filtered, first int64 // rows does not count those without a message
	again                           bool  // an offset had been delivered before
}

// sumDeliveries summarizes the deliveries of a scan by cells, or else in one step with the number 0.
func (p *period) sumDeliveries(ctx context.Context, q scan, byCell bool) (*fold[cellKey, deliverySum], error) {
	var k cellKey
	var v deliverySum
	sums := &fold[cellKey, deliverySum]{}
	keys := append(queueFields(&k.QueueRef), col.Group.To(&k.group), col.Subscription.To(&k.kind))
	if byCell {
		keys = k.fields(deliveryRows, col.Subscription)
	}
	return sums, p.s.each(ctx, q.fromTotals(), func() {
		sums.add(k, &v, func(all, more *deliverySum) {
			all.add(&more.chain)
			all.rows, all.messages, all.filtered = all.rows+more.rows, all.messages+more.messages, all.filtered+more.filtered
			all.first, all.again = min(all.first, more.first), all.again || more.again
		})
	}, slices.Concat(keys, v.fields(), []expr.Output{expr.CountIf(col.Messages.Above(0), &v.rows), col.Messages.Sum(&v.messages),
		col.Filtered.Sum(&v.filtered), col.Sent.Min(&v.first), col.AgainTo.Exceeds(col.FromOffset).To(&v.again).As("max($1)")})...)
}

// merge returns one row for some deliveries, or false if the review must see them individually.
func (p *period) merge(k *cellKey, v *deliverySum) (trail.StoredDelivery, bool) {
	contiguous := !v.again && v.linked() && v.messages+v.filtered == v.To-v.From
	return trail.StoredDelivery{AgainTo: v.From, Delivery: trail.Delivery{Broker: k.Broker, Topic: k.Topic, QueueID: k.QueueID, Group: k.group,
			Subscription: k.kind, From: v.From, To: v.To, Messages: uint32(min(v.messages, math.MaxUint32)),
			Filtered: uint32(min(v.filtered, math.MaxUint32)), SentMicros: v.first}},
		contiguous && v.To-v.From <= math.MaxUint32 || slices.Contains(p.q.Broadcasting, k.group)
}

// A deliveryPlan says how the deliveries of a period are visited.
type deliveryPlan struct {
	merged []trail.StoredDelivery
	rest   scan                  // includes the other deliveries
	isRest func(k *cellKey) bool // excludes the merged ones from it
}

// The deliveries of the irregular queues are read individually if they are few. Otherwise their regular cells are merged first.
const (
	fewDeliveries = 150_000
	maxIrregular  = 50_000 // queues that one query can name
)

// byQueues merges the deliveries of each queue in which a group has received every offset once. Most queues of a wide cluster have
// few rows in each cell, so merging by cells would save little. It also estimates the number of the other rows.
func (p *period) byQueues(ctx context.Context) (plan deliveryPlan, rows int64, err error) {
	plan = deliveryPlan{rest: p.ranges(deliveryRows), isRest: func(*cellKey) bool { return true }}
	if p.hasDeletion {
		return plan, math.MaxInt64, nil
	}
	sums, err := p.sumDeliveries(ctx, plan.rest, false)
	// The time of a merged row cannot show which subscription a group had last.
	subscription, changed := map[[2]string]string{}, map[[2]string]bool{}
	for _, k := range sums.keys {
		reader := [2]string{k.Topic, k.group}
		if other, known := subscription[reader]; known && other != k.kind {
			changed[reader] = true
		}
		subscription[reader] = k.kind
	}
	irregular := map[readerKey]bool{}
	var merged []trail.StoredDelivery
	for i, k := range sums.keys {
		v := &sums.values[i]
		if d, ok := p.merge(&k, v); ok && !changed[[2]string{k.Topic, k.group}] {
			merged = append(merged, d)
			continue
		}
		irregular[readerKey{k.QueueRef, k.group}], rows = true, rows+v.rows+v.filtered
	}
	if len(irregular) > maxIrregular {
		return plan, math.MaxInt64, err
	}
	if len(changed) > 0 { // those queues may be regular in every cell
		rows = math.MaxInt64
	}
	return deliveryPlan{merged, plan.rest.and(ofReaders(deliveryRows, slices.Collect(maps.Keys(irregular)))),
		func(k *cellKey) bool { return irregular[readerKey{k.QueueRef, k.group}] }}, rows, err
}

// byCells merges the regular cells among the rest of a plan.
func (p *period) byCells(ctx context.Context, plan deliveryPlan) (deliveryPlan, error) {
	sums, err := p.sumDeliveries(ctx, plan.rest, true)
	irregular := map[cellKey]bool{}
	for i, k := range sums.keys {
		if !plan.isRest(&k) {
			continue
		}
		if d, ok := p.merge(&k, &sums.values[i]); ok {
			plan.merged = append(plan.merged, d)
		} else {
			irregular[k] = true
		}
	}
	return deliveryPlan{plan.merged, inCells(p.ranges(deliveryRows), irregular), func(k *cellKey) bool { return irregular[*k] }}, err
}

func compareDeliveries(a, b *trail.Delivery) int {
	return cmp.Or(cmp.Compare(a.SentMicros, b.SentMicros), cmp.Compare(a.From, b.From))
}

// deliveries visits the merged deliveries and the others, in one order.
func (p *period) deliveries(ctx context.Context) error {
	plan, rest, err := p.byQueues(ctx)
	if err == nil && (rest > fewDeliveries || p.s.o.Unfocused) {
		plan, err = p.byCells(ctx, plan)
	}
	if err != nil {
		return err
	}
	merged := plan.merged
	slices.SortStableFunc(merged, func(a, b trail.StoredDelivery) int { return compareDeliveries(&a.Delivery, &b.Delivery) })
	p.rows += int64(len(merged))
	var d trail.StoredDelivery
	err = p.eachDelivery(ctx, plan.rest, rest <= fewDeliveries, func(r *deliveryRow) {
		if !plan.isRest(&r.cellKey) {
			return
		}
		d.Broker, d.Topic, d.QueueID, d.Group, d.Subscription = r.Broker, r.Topic, r.QueueID, r.group, r.kind
		d.From, d.To, d.AgainTo, d.SentMicros, d.Messages, d.Filtered = r.From, r.To, r.againTo, r.sent, r.messages, r.filtered
		for ; len(merged) > 0 && compareDeliveries(&merged[0].Delivery, &d.Delivery) <= 0; merged = merged[1:] {
			p.visit.Delivery(&merged[0])
		}
		p.visit.Delivery(&d)
		p.rows++
	})
	for i := 0; err == nil && i < len(merged); i++ {
		p.visit.Delivery(&merged[i])
	}
	return err
}

type deliveryRow struct {
	cellKey
	trail.Range
	againTo, sent      int64
	messages, filtered uint32
}

func (r *deliveryRow) fields() []expr.Output {
	return append(r.cellKey.fields(deliveryRows, col.Subscription), col.FromOffset.To(&r.From), col.ToOffset.To(&r.To), col.AgainTo.To(&r.againTo),
		col.Messages.To(&r.messages), col.Filtered.To(&r.filtered), col.Sent.To(&r.sent))
}

// eachDelivery visits the rows of a scan, oldest first. If they are few, it sorts them in Go, which is several times cheaper.
func (p *period) eachDelivery(ctx context.Context, q scan, few bool, visit func(*deliveryRow)) error {
	byTime := ascending(col.Sent.Raw(), col.FromOffset)
	if few {
		rows, complete, err := listUnsorted(ctx, p.s.snapshot, q.first(2*fewDeliveries, byTime), (*deliveryRow).fields)
		for i := range rows {
			visit(&rows[i])
		}
		if err != nil || complete {
			return err
		}
	}
	var r deliveryRow
	return p.s.each(ctx, q.first(0, byTime), func() { visit(&r) }, r.fields()...)
}

func (p *period) visitSettlement(k *cellKey, r trail.Range, at int64) {
	p.settlement = trail.Settlement{Broker: k.Broker, Topic: k.Topic, QueueID: k.QueueID, Group: k.group, Outcome: k.kind,
		From: r.From, To: r.To, AtMicros: at}
	p.visit.Settlement(&p.settlement)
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
	irregular, acknowledged, sentBack := map[cellKey]bool{}, fate.Acknowledged.Outcome(), fate.SentBack.Outcome()
	finish := func(k *cellKey, v *sum) {
		if oneRun := k.kind == acknowledged && v.From >= 0 && v.linked(); oneRun || k.kind == sentBack {
			p.visitSettlement(k, v.Range, v.last)
		} else {
			irregular[*k] = true
		}
	}
	outputs := slices.Concat(k.fields(settlementRows, col.Outcome), v.fields(), []expr.Output{col.At.Max(&v.last)})
	groupedTo, err := p.s.groupedTo(ctx, &rows, outputs)
	if err != nil {
		return err
	}
	err = p.s.each(ctx, rows.fromTotals(), func() {
		if k.step < groupedTo/trail.CellMicros { // the server has sent the whole cell
			finish(&k, &v)
			return
		}
		sums.add(k, &v, func(all, more *sum) {
			all.add(&more.chain)
			all.last = max(all.last, more.last)
		})
	}, outputs...)
	if err != nil {
		return err
	}
	for i := range sums.keys {
		finish(&sums.keys[i], &sums.values[i])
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

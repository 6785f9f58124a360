package clickhouse

import (
	"context"
	"fmt"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// cell returns the number of the cell that contains a time. It is a key of the projections.
func cell(t expr.Time) expr.Number { return t.Micros().Over(trail.CellMicros) }

// cellOf returns the SQL for the cell of a column.
func cellOf(column string) string { return cell(expr.Time(column)).SQL }

func roundUp(n, step int64) int64 { return (n + step - 1) / step * step }

// periods returns the conditions for the parts of a scan's time range, each of which is read by its own SELECT.
func (q *scan) periods() []expr.Bool {
	at := q.table.at
	first, end := roundUp(q.from, trail.CellMicros), min(q.to, expr.LastMicros)/trail.CellMicros*trail.CellMicros
	if !q.cells || first >= end {
		return []expr.Bool{at.Between(q.from, q.to)}
	}
	// The server cannot tell from the cell which rows to skip in a part without projections, so also bound the time in the sort key.
	sortKey, width := at.TenMinutes(), int64(600)
	if q.table == messageRows {
		sortKey, width = at.Minute(), 60
	}
	periods := []expr.Bool{expr.OnServer(fmt.Sprintf("%s BETWEEN %d AND %d AND %s BETWEEN %d AND %d", sortKey.SQL,
		first/1e6/width*width, (end-1)/1e6, cell(at).SQL, first/trail.CellMicros, (end-1)/trail.CellMicros))}
	if edges := expr.Or(at.Between(q.from, first), at.Between(end, q.to)); !edges.IsFalse() {
		periods = append(periods, edges)
	}
	return periods
}

// bySteps returns a scan of totals, and the output that stores the number of each row's interval in step. The intervals start at multiples
// of a length. If that is 0, all rows are in interval 0.
func (q scan) bySteps(length int64, step *int64) (scan, expr.Output) {
	switch {
	case length == 0:
		return q.fromTotals(), expr.Output{}
	case length%trail.CellMicros == 0:
		return q.fromTotals(), cell(q.table.at).Over(length / trail.CellMicros).To(step)
	}
	return q, q.table.at.Micros().Over(length).To(step)
}

// untilNow extends a range that reaches the start of the request to the end of its cell. That adds only the rows of the
// last moments, and saves reading the rows of the partial cell.
func untilNow(ctx context.Context, to int64) int64 {
	if began, _ := trail.Began(ctx); to < began.UnixMicro() {
		return to
	}
	return max(to, roundUp(to, trail.CellMicros))
}

// A queueStep identifies the totals of one queue and interval.
type queueStep struct {
	trail.QueueRef
	step int64
}

func queueFields(q *trail.QueueRef) []expr.Output {
	return []expr.Output{col.Broker.To(&q.Broker), col.Topic.To(&q.Topic), col.QueueID.To(&q.QueueID)}
}

// tallies counts the messages of a scan by queue and interval. The queues from lastQueue on count as one.
func (s *snapshot) tallies(ctx context.Context, q scan, length int64, lastQueue int32) ([]trail.Tally, error) {
	type tally struct {
		trail.Tally
		offsets int64 // their sum
	}
	var key queueStep
	var t tally
	var all fold[queueStep, tally]
	q, step := q.bySteps(length, &key.step)
	err := s.each(ctx, q.streamed(), func() {
		key.QueueID = min(key.QueueID, lastQueue)
		all.add(key, &t, func(sum, more *tally) {
			sum.Messages, sum.offsets = sum.Messages+more.Messages, sum.offsets+more.offsets
			sum.Range, sum.Positions = hull(sum.Range, more.Range), hull(sum.Positions, more.Positions)
			sum.FirstMicros, sum.LastMicros = min(sum.FirstMicros, more.FirstMicros), max(sum.LastMicros, more.LastMicros)
		})
	}, append(queueFields(&key.QueueRef), step, expr.Count(&t.Messages), col.QueueOffset.Min(&t.From), col.QueueOffset.Max(&t.To),
		col.QueueOffset.Sum(&t.offsets), col.Appended.Min(&t.FirstMicros), col.Appended.Max(&t.LastMicros),
		col.Position.Min(&t.Positions.From), col.Position.Max(&t.Positions.To))...)
	var tallies []trail.Tally
	for i, t := range all.values {
		t.QueueRef = all.keys[i].QueueRef
		t.To++
		t.Positions.To++
		// Checking the sum of the offsets detects a range in which duplicate rows make up for missing ones.
		t.Whole = t.Messages == t.To-t.From && 2*t.offsets == (t.From+t.To-1)*t.Messages
		tallies = append(tallies, t.Tally)
	}
	return tallies, err
}

// hull returns the smallest range that includes two others.
func hull(a, b trail.Range) trail.Range {
	return trail.Range{From: min(a.From, b.From), To: max(a.To, b.To)}
}

// Expressions for the deliveries and the settlements.
var (
	isFirstPiece  = col.Piece.Is(0) // matches each range once
	hasKnownStart = col.FromOffset.AtLeast(0)
	rangeLength   = col.ToOffset.Minus(col.FromOffset)
)

// A chain summarizes ranges of offsets.
type chain struct {
	trail.Range       // their bounds
	links       int64 // the sum of the differences between the hashes of their ends
}

func (c *chain) fields() []expr.Output {
	link := col.ToOffset.With(col.FromOffset, "intHash32($1) - intHash32($2)",
		func(to, from int64) int64 { return expr.IntHash32(to) - expr.IntHash32(from) })
	return []expr.Output{col.FromOffset.Min(&c.From), col.ToOffset.Max(&c.To), link.Sum(&c.links)}
}

func (c *chain) add(more *chain) { c.Range, c.links = hull(c.Range, more.Range), c.links+more.links }

// linked reports whether the ranges follow each other without a gap or an overlap. The hashes of all inner boundaries then cancel out.
func (c *chain) linked() bool { return c.links == expr.IntHash32(c.To)-expr.IntHash32(c.From) }

package clickhouse

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
)

// read sets the outputs' variables for each row of a scan, and calls visit. It takes the older rows from the store, and the newer
// ones from the shippers' memory. If only the server can evaluate the scan, it has the shippers write their rows instead.
func (s *snapshot) read(ctx context.Context, q scan, visit func() error, outputs ...expr.Output) error {
	if q.where.IsFalse() || q.from >= q.to {
		return nil
	}
	v, err := s.view(ctx)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil { // a scan of the rows in memory would not notice
		return err
	}
	r := &reading{scan: q, visit: visit}
	r.outputs = slices.DeleteFunc(slices.Concat(outputs, q.order.outputs(&r.rank)), func(o expr.Output) bool { return o.SQL == "" })
	inGo, cut, stored := inGo(q.where, r.outputs), v.cut(q.table), q
	loaded, focused, err := s.focused(ctx, v, &q, r.outputs)
	if err != nil {
		return err
	}
	var held []iter.Seq[heldRow]
	if focused {
		stored.where = expr.False
		held = append(held, r.heldRows(loaded, q.from, asLoaded))
	}
	if cut < q.to && inGo {
		stored.to = cut
		held = append(held, r.heldRows(v.recent.Segments, max(cut, q.from), s.heldScope(q.table)))
	} else if cut < q.to {
		stored.hint = expr.Or(q.hint, q.table.at.From(cut))
	}
	if len(q.order.by) > 0 { // the rows in memory are then merged with the stored ones, instead of following them
		r.sortHeld(held)
		held = []iter.Seq[heldRow]{r.remainingSorted}
	}
	if !stored.condition().IsFalse() {
		columns, row := r.storedRow()
		err = s.run(ctx, statement{sql: stored.sql(columns...), streams: q.streams, native: true, ignoresHeld: inGo}, row)
	}
	for i := 0; err == nil && i < len(held); i++ {
		err = r.visitAll(held[i])
	}
	if errors.Is(err, errLimit) {
		return nil
	}
	return err
}

// inGo reports whether Go can evaluate a condition and some outputs.
func inGo(where expr.Bool, outputs []expr.Output) bool {
	return where.Eval != nil && !slices.ContainsFunc(outputs, func(o expr.Output) bool { return o.SQL != "" && o.Load == nil })
}

// asLoaded is like the result of snapshot.heldScope, for rows to which the server has applied the scope.
func asLoaded(s *recent.Segment) (*recent.Segment, func(row int) bool) { return s, expr.True.Eval(s) }

// errLimit ends a reading that has reached its scan's limit.
var errLimit = errors.New("enough rows")

// A reading merges the stored rows of a scan with those in memory.
type reading struct {
	scan
	outputs []expr.Output
	rank    rank // of the current row
	visit   func() error
	visited int
	sorted  []heldRow // if the scan has an order, the rows in memory that were not visited yet
}

type heldRow struct {
	load func(row int) // sets the outputs
	row  int
	rank rank // zero if the scan has no order
}

// heldRows returns the matching rows of some segments from a time on.
func (r *reading) heldRows(segments []*recent.Segment, from int64, scope func(*recent.Segment) (*recent.Segment, func(row int) bool)) iter.Seq[heldRow] {
	where := expr.And(r.where, r.table.at.Between(from, r.to))
	return func(yield func(heldRow) bool) {
		for _, segment := range segments {
			if segment.Table != r.table.name || segment.Newest < from || segment.Oldest >= r.to {
				continue
			}
			segment, visible := scope(segment)
			matches := where.Eval(segment)
			var load, loadRank func(int)
			for row := range segment.Rows {
				if !matches(row) || !visible(row) {
					continue
				}
				if load == nil {
					load, loadRank = loader(segment, r.outputs), loader(segment, r.order.outputs(&r.rank))
				}
				loadRank(row)
				if !yield(heldRow{load, row, r.rank}) {
					return
				}
			}
		}
	}
}

// sortHeld sets r.sorted. It drops the rows beyond the scan's limit early, because a store in memory can have a million.
func (r *reading) sortHeld(all []iter.Seq[heldRow]) {
	const spare = 1000 // rows by which the list may grow between two sorts, at least
	sort := func() {
		slices.SortStableFunc(r.sorted, func(a, b heldRow) int { return r.order.compare(&a.rank, &b.rank) })
	}
	for _, rows := range all {
		for row := range rows {
			r.sorted = append(r.sorted, row)
			if r.limit > 0 && len(r.sorted)/2 > r.limit+spare {
				sort()
				r.sorted = r.sorted[:r.limit]
			}
		}
	}
	sort()
}

// remainingSorted yields the rows of r.sorted that no stored row has followed.
func (r *reading) remainingSorted(yield func(heldRow) bool) { slices.Values(r.sorted)(yield) }

func loader(segment *recent.Segment, outputs []expr.Output) func(row int) {
	loads := make([]func(int), 0, len(outputs))
	for _, o := range outputs {
		if o.SQL != "" {
			loads = append(loads, o.Load(segment))
		}
	}
	return func(row int) {
		for _, load := range loads {
			load(row)
		}
	}
}

// storedRow returns the columns to select, which are the outputs without repetitions, and the function that visits a row of them.
func (r *reading) storedRow() (columns []expr.Output, visit func(driver.Rows) error) {
	columnOf := make([]int, len(r.outputs))
	for i, o := range r.outputs {
		columnOf[i] = slices.IndexFunc(columns, func(c expr.Output) bool { return c.SQL == o.SQL })
		if columnOf[i] < 0 {
			columnOf[i], columns = len(columns), append(columns, o)
		}
	}
	load := func(rows driver.Rows) error {
		for i, o := range r.outputs {
			if err := rows.(*nativeRows).scanColumn(columnOf[i], o.Dest); err != nil {
				return err
			}
		}
		return nil
	}
	return columns, func(rows driver.Rows) error {
		err := load(rows)
		for err == nil && r.heldComesFirst() {
			next := r.sorted[0]
			r.sorted = r.sorted[1:]
			if err = r.visitHeld(next); err == nil {
				err = load(rows) // the held row has overwritten the outputs
			}
		}
		if err != nil {
			return err
		}
		return r.visitCurrent()
	}
}

func (r *reading) heldComesFirst() bool {
	return len(r.sorted) > 0 && r.order.compare(&r.sorted[0].rank, &r.rank) < 0
}

func (r *reading) visitAll(rows iter.Seq[heldRow]) error {
	for row := range rows {
		if err := r.visitHeld(row); err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) visitHeld(h heldRow) error {
	h.load(h.row)
	return r.visitCurrent()
}

func (r *reading) visitCurrent() error {
	if r.limit > 0 && r.visited == r.limit {
		return errLimit
	}
	r.visited++
	return r.visit()
}

// each is like read for a visit that cannot fail.
func (s *snapshot) each(ctx context.Context, q scan, visit func(), outputs ...expr.Output) error {
	return s.read(ctx, q, func() error { visit(); return nil }, outputs...)
}

// list returns the rows of a scan. fields returns the outputs that fill a row. The result is never nil.
func list[T any](ctx context.Context, s *snapshot, q scan, fields func(*T) []expr.Output) ([]T, error) {
	if q.few {
		if all, complete, err := listUnsorted(ctx, s, q, fields); err != nil || complete {
			return all, err
		}
	}
	var row T
	all := []T{}
	err := s.each(ctx, q, func() { all = append(all, row) }, fields(&row)...)
	return all, err
}

// listUnsorted runs the scan without ORDER BY, and sorts the rows in Go unless they reach the limit. Planning a sort
// takes the server longer than reading a few rows.
func listUnsorted[T any](ctx context.Context, s *snapshot, q scan, fields func(*T) []expr.Output) (all []T, complete bool, err error) {
	type ranked struct {
		row  T
		rank rank
	}
	var current ranked
	var rows []*ranked // the rows are large, so a growing slice should not copy them
	o := q.order
	q.order, q.storedLimit = order{}, ""
	err = s.each(ctx, q, func() { rows = append(rows, new(current)) }, append(fields(&current.row), o.outputs(&current.rank)...)...)
	if err != nil || len(rows) == q.limit {
		return []T{}, false, err
	}
	slices.SortStableFunc(rows, func(a, b *ranked) int { return o.compare(&a.rank, &b.rank) })
	all = make([]T, len(rows))
	for i, r := range rows {
		all[i] = r.row
	}
	return all, true, nil
}

// maxJoined limits the values that one query passes to the next. Beyond it, the server runs both queries as one.
const (
	maxJoined        = 2000
	maxJoinedNumbers = 10_000 // which are cheaper to parse than texts
)

// listFew returns the rows of a scan in no particular order, or false if there are more than limit. A store in memory has no
// server to which the caller could leave those, so it returns them all.
func listFew[T any](ctx context.Context, s *snapshot, q scan, limit int, fields func(*T) []expr.Output) ([]T, bool, error) {
	if s.memory != nil {
		all, err := list(ctx, s, q, fields)
		return all, true, err
	}
	if q.where.Eval == nil {
		return nil, false, nil // the server has to run a larger query anyway
	}
	all, err := list(ctx, s, q.first(limit+1, order{}).streamed(), fields)
	return all, len(all) <= limit, err
}

// withIDOf returns the condition for the rows that have the ID of a row of a scan.
func (s *snapshot) withIDOf(ctx context.Context, q scan) (expr.Bool, error) {
	id := col.ID
	ids, few, err := listFew(ctx, s, q, maxJoined, func(v *string) []expr.Output { return []expr.Output{id.To(v)} })
	if few {
		return id.In(distinct(ids...)...), err
	}
	return expr.OnServer(id.SQL + " IN (" + q.sql(id.To(new(string))) + ")"), err
}

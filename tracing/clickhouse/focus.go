package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A question about one consumer group takes dozens of scans of the same few rows, and the server's cost for a scan hardly depends on
// its rows. Such a question therefore sets a focus. The first scan of a table within the focus loads all its stored rows, and Go
// evaluates that scan and the later ones, as it does for the shippers' rows (ADR 14).

// A focus describes the rows that a request is about to read.
type focus struct {
	scans   []scan                // without an end
	columns map[*heldTable]string // a scan that needs another one goes to the server
	// tooLarge is set once a table has more than maxFocusRows. The server then evaluates all further scans, mostly from totals.
	tooLarge atomic.Bool
}

type focusKey struct{}

const (
	maxFocusRows = 30_000
	// focusEvents is the time for which the focus of a group has events, at least. It covers the recent changes.
	focusEvents = 70 * time.Minute
	// ledgerLead is how long before its period a reconciliation reads rows.
	ledgerLead = 11 * time.Minute
)

// The columns that each kind of question loads. Each costs time in every part.
var (
	groupColumns = map[*heldTable]string{
		messageRows: "appended, broker, topic, queue_id, queue_offset, stored_bytes, received, acked",
		deliveryRows: "sent, broker, topic, queue_id, from_offset, to_offset, piece, group_name, client, addr, language, version, protocol," +
			" messages, filtered, bytes, requested, waited",
		settlementRows: "at, broker, topic, queue_id, from_offset, to_offset, again_to, piece, group_name, outcome, client, position",
		eventRows:      eventColumns,
	}
	ledgerColumns = map[*heldTable]string{
		messageRows: "appended, broker, topic, queue_id, queue_offset, position, id, tag, real_topic, origin_topic, pop_group, origin_id," +
			" store_key, resent_from, resent_change, reconsume_times",
		deliveryRows:   "sent, broker, topic, queue_id, from_offset, to_offset, bucket, piece, group_name, client, protocol, filtered, skipped, subscription",
		settlementRows: "at, broker, topic, queue_id, from_offset, to_offset, bucket, piece, group_name, outcome, client, position",
		eventRows:      eventColumns,
	}
)

const eventColumns = "at, kind, topic, group_name, client, addr, node, text, count, detail"

// groupFocus returns the focus of a group's page.
func groupFocus(q *trail.GroupQuery) *focus {
	from, events := q.FromMicros-minuteMicros, min(q.FromMicros, q.ToMicros-focusEvents.Microseconds())
	inTopics, ofGroup := col.Topic.In(q.Topics...), col.Group.Is(q.Group)
	return &focus{columns: groupColumns, scans: []scan{
		messageRows.since(from, inTopics), deliveryRows.since(from, inTopics, ofGroup), settlementRows.since(from, inTopics, ofGroup),
		eventRows.since(events, ofGroup), eventRows.since(events, col.Kind.Is(trail.KindStall)),
		eventRows.since(events, emptyOrIn(col.Group, []string{q.Group}), isChange)}}
}

// ledgerFocus returns the focus of a reconciliation.
func ledgerFocus(q *trail.LedgerQuery) *focus {
	from, retries := q.FromMicros-ledgerLead.Microseconds(), q.RetryTopics()
	inTopics, ofGroup := col.Topic.In(append(q.RetryTopics(), q.Topic, trail.DeadPrefix+q.Group)...), col.Group.Is(q.Group)
	return &focus{columns: ledgerColumns, scans: []scan{
		messageRows.since(from, inTopics), messageRows.since(from, inParkingTopic, col.RealTopic.In(retries...)),
		deliveryRows.since(from, inTopics, ofGroup), settlementRows.since(from, inTopics, ofGroup),
		eventRows.since(q.FromMicros, col.Kind.Is(trail.DeletedUnread), ofGroup),
		eventRows.since(q.FromMicros, col.Kind.Is(trail.AboutTopic), col.Topic.Is(q.Topic)), eventRows.where(isNodeEvent)}}
}

// focusOn sets the focus of a pinned request.
func (s *snapshot) focusOn(ctx context.Context, f *focus) {
	if !s.storedOnly && !s.o.Unfocused {
		trail.Update(ctx, focusKey{}, func(*focus) *focus { return f })
	}
}

// focused returns the stored rows that include those of a scan, or false if the server must evaluate it. They end at the view's cut,
// and are already restricted and masked.
func (s *snapshot) focused(ctx context.Context, v *view, q *scan, outputs []expr.Output) (_ []*recent.Segment, ok bool, err error) {
	f := trail.Update(ctx, focusKey{}, func(f *focus) *focus { return f })
	if f == nil || s.storedOnly || f.tooLarge.Load() || q.from >= v.cut(q.table) || !f.covers(q, outputs) {
		return nil, false, nil
	}
	type key struct {
		*focus
		*heldTable
		*view
	}
	segments, err := shared(ctx, s, key{f, q.table, v}, func() ([]*recent.Segment, error) { return s.loadFocus(ctx, v, f, q.table) })
	if errors.Is(err, errFocusTooLarge) {
		return nil, false, nil
	}
	return segments, err == nil, err
}

// covers reports whether Go can evaluate a scan on the rows of the focus.
func (f *focus) covers(q *scan, outputs []expr.Output) bool {
	var loaded []expr.Bool
	for _, wide := range f.scans {
		if wide.table == q.table && wide.from <= q.from {
			loaded = append(loaded, wide.where)
		}
	}
	if !inGo(q.where, outputs) || !q.where.Implies(expr.Or(loaded...)) || len(loaded) == 0 {
		return false
	}
	probe, used := recent.Probe(RecentSchema()[q.table.name])
	q.where.Eval(probe)
	loader(probe, outputs)
	columns := strings.Split(f.columns[q.table], ", ")
	return !slices.ContainsFunc(slices.Collect(maps.Keys(used)), func(name string) bool { return !slices.Contains(columns, name) })
}

var errFocusTooLarge = errors.New("the focus has too many rows")

func (s *snapshot) loadFocus(ctx context.Context, v *view, f *focus, t *heldTable) (segments []*recent.Segment, err error) {
	if f.tooLarge.Load() { // another scan found that out while this one waited
		return nil, errFocusTooLarge
	}
	var wanted []expr.Bool
	for _, q := range f.scans {
		if q.table == t {
			wanted = append(wanted, q.condition())
		}
	}
	where, count := expr.And(expr.Or(wanted...), t.at.Before(v.cut(t))), 0
	sql := fmt.Sprintf("SELECT %s FROM %s WHERE %s LIMIT %d", f.columns[t], tableParam(t.name), where.SQL, maxFocusRows+1)
	err = s.run(ctx, statement{sql: sql, streams: true, ignoresHeld: true}, func(rows driver.Rows) error {
		columns, n, err := rows.(*nativeRows).takeBlock(strings.Split(f.columns[t], ", "))
		if err == nil {
			segments, count = append(segments, recent.NewSegment(t.name, n, columns, string(t.at))), count+n
		}
		return err
	})
	if err == nil && count > maxFocusRows {
		f.tooLarge.Store(true)
		return nil, errFocusTooLarge
	}
	return segments, err
}

// groupedTo returns the time up to which the server groups the rows of a scan. Each later row is visited alone.
func (s *snapshot) groupedTo(ctx context.Context, q *scan, outputs []expr.Output) (int64, error) {
	v, err := s.view(ctx)
	if err != nil {
		return 0, err
	}
	_, focused, err := s.focused(ctx, v, q, outputs)
	if focused {
		return q.from, nil
	}
	return min(q.to, v.cut(q.table)), err
}

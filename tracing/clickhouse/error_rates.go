package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// mayBeAcknowledged matches the errors after which a handler may have acknowledged its message.
var mayBeAcknowledged = expr.And(hasError, expr.Not(col.ErrorDetail.HasPrefix(trail.ListenerFailurePrefix)))

// A messageCount counts the different messages in a group of reports. The server estimates their number, and Go collects the IDs of
// those in memory. No store has both kinds.
type messageCount struct {
	stored int64
	id     string // of one row in memory; empty if that does not count
	ids    map[string]bool
}

// of returns the aggregate that counts the messages of the reports that match a condition.
func (c *messageCount) of(matches expr.Bool) expr.Output {
	o := expr.IfText(matches, col.ID, expr.Constant("")).To(&c.id).Grouped("uniqIf(id, " + matches.SQL + ")")
	o.Dest = &c.stored
	return o
}

func (c *messageCount) add(row *messageCount) {
	c.stored += row.stored
	if row.id == "" {
		return
	}
	if c.ids == nil {
		c.ids = map[string]bool{}
	}
	c.ids[row.id] = true
}

func (c *messageCount) total() int64 { return c.stored + int64(len(c.ids)) }

// RecentErrors implements trail.ErrorRates.
func (reader *Reader) RecentErrors(ctx context.Context, fromMicros int64, minMessages, limit int) (all []trail.RecentError, err error) {
	s := reader.sums()
	var e trail.RecentError
	var row messageCount
	var counts fold[trail.RecentError, messageCount]
	affected := row.of(expr.True)
	reports := attemptRows.since(fromMicros, mayBeAcknowledged, hasSpan).best(limit, affected.SQL+" DESC")
	err = s.ofReports().each(ctx, reports, func() { counts.at(e, zero).add(&row) },
		col.Topic.To(&e.Topic), col.Service.To(&e.Service), col.Group.To(&e.Group), col.ErrorID.To(&e.ID), affected)
	for i, e := range counts.keys {
		if e.Messages = counts.values[i].total(); e.Messages >= int64(minMessages) {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b trail.RecentError) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return all[:min(len(all), limit)], err
}

// ErrorRate implements trail.ErrorRates. It leaves out the log records without a span, because sampling would inflate their share.
func (reader *Reader) ErrorRate(ctx context.Context, q trail.ErrorRateQuery) (all []trail.ErrorRate, err error) {
	s := reader.sums()
	file, _, _ := strings.Cut(q.Error.Place, ":")
	isError := expr.And(mayBeAcknowledged, col.ErrorID.Is(q.Error.ID))
	isAlike := expr.And(mayBeAcknowledged, col.ErrorID.IsNot(q.Error.ID), col.ErrorType.Is(q.Error.Type), col.ErrorPlace.HasPrefix(file))
	recorded := col.Recorded.Micros()
	startOf := func(length int64) expr.Number { return recorded.Over(length).Times(length) }
	type counts struct {
		last                           int64
		messages, withError, withAlike messageCount
	}
	var start int64
	var row counts
	var periods fold[int64, counts]
	reports := attemptRows.since(q.FromMicros, hasSpan, col.Topic.Is(q.Topic), col.Service.Is(q.Service), col.Group.In("", q.Group))
	err = s.ofReports().each(ctx, reports, func() {
		sum := periods.at(start, zero)
		sum.last = max(sum.last, row.last)
		sum.messages.add(&row.messages)
		sum.withError.add(&row.withError)
		sum.withAlike.add(&row.withAlike)
	}, expr.If(col.Recorded.From(q.FineFromMicros), startOf(minuteMicros/6), startOf(minuteMicros)).To(&start),
		expr.If(isError, recorded, expr.Int(0)).Max(&row.last), row.messages.of(expr.True), row.withError.of(isError), row.withAlike.of(isAlike))
	for _, start := range slices.Sorted(slices.Values(periods.keys)) {
		sum := periods.at(start, zero)
		all = append(all, trail.ErrorRate{FromMicros: start, LastMicros: sum.last, Messages: sum.messages.total(), WithError: sum.withError.total(),
			WithAlike: sum.withAlike.total()})
	}
	return all, err
}

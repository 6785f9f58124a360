package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const maxAcknowledgers = 10_000

// rangesOfGroup matches each delivery or settlement of a group once, in some topics and in its retry topics.
func rangesOfGroup(group string, topics []string) expr.Bool {
	return expr.And(col.Group.Is(group), expr.Or(col.Topic.In(topics...), col.Topic.HasPrefix(trail.RetryPrefix+group)), isFirstPiece)
}

// selectableCopies matches the messages of the selected topics, and the group's own copies of them.
func selectableCopies(sel *trail.Selection) expr.Bool {
	retry := trail.RetryPrefix + sel.Group
	ofPull := expr.And(col.Topic.In(retry, trail.DeadPrefix+sel.Group), col.PopGroup.Is(""))
	ofPop := expr.And(col.Topic.HasPrefix(retry), col.PopGroup.Is(sel.Group))
	return expr.Or(expr.And(col.Topic.In(sel.Topics...), col.PopGroup.In("", sel.Group)),
		expr.And(expr.Or(ofPull, ofPop), col.OriginTopic.In(sel.Topics...)))
}

// Select implements trail.Selector.
func (reader *Reader) Select(ctx context.Context, sel *trail.Selection, after *trail.Message) ([]trail.Message, error) {
	s := reader.searches()
	q := sel.Query
	q.Topic = ""
	copies := messageRows.where(selectableCopies(sel))
	for _, condition := range []func() (expr.Bool, error){
		func() (expr.Bool, error) { return s.matchesQuery(ctx, &q) },
		func() (expr.Bool, error) { return s.deliveredTo(ctx, &q, q.FromMicros) },
		func() (expr.Bool, error) { return s.withSelectedReports(ctx, sel) },
	} {
		holds, err := condition()
		if err != nil {
			return nil, err
		}
		copies = copies.and(holds)
	}
	if len(sel.IDs) > 0 {
		copies = copies.and(col.ID.In(sel.IDs...))
	}
	if sel.Acknowledged {
		return s.selectAcknowledged(ctx, sel, copies, after)
	}
	return s.pageOfCopies(ctx, copies.and(col.Appended.Between(q.FromMicros, q.ToMicros)), after)
}

// pageOfCopies returns up to trail.HistoryRows copies of a scan that follow one, or the first ones if that is nil.
func (s searches) pageOfCopies(ctx context.Context, copies scan, after *trail.Message) ([]trail.Message, error) {
	if after != nil {
		copies = copies.and(cursor{after.AppendedMicros, after.Position, after.Broker}.newer())
	}
	all, err := list(ctx, s.snapshot, copies.first(trail.HistoryRows, order{by: copyOrder.by, byBroker: true}), func(m *trail.Message) []expr.Output {
		return []expr.Output{col.ID.To(&m.ID), col.StoreKey.To(&m.OffsetID), col.OriginID.To(&m.OriginID), col.Broker.To(&m.Broker),
			col.Topic.To(&m.Topic), col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position),
			col.Appended.To(&m.AppendedMicros), col.OriginTopic.To(&m.OriginTopic), col.PopGroup.To(&m.PopGroup), col.Keys.To(&m.Keys), col.Tag.To(&m.Tag)}
	})
	for i := range all {
		all[i].OffsetID = offsetID(all[i].OffsetID, all[i].Position)
	}
	return all, err
}

// withSelectedReports is byReports for a selection, which must not be incomplete.
func (s searches) withSelectedReports(ctx context.Context, sel *trail.Selection) (expr.Bool, error) {
	from, to := sel.Query.FromMicros, time.Now().Add(time.Minute).UnixMicro()
	if sel.Acknowledged { // a commit can follow long after the report
		from, to = from-time.Hour.Microseconds(), sel.Query.ToMicros+reportDelay.Microseconds()
	}
	reported, missing, err := s.byReports(ctx, &sel.Query, sel.Group, sel.Topics, from, to, 0)
	switch {
	case err != nil || missing == nil:
		return reported, err
	case missing.Code == trail.GapTruncated:
		return expr.False, fmt.Errorf("%w: too many messages have errors; select one error, or a shorter range of acknowledgments", trail.ErrTooLarge)
	}
	return expr.False, fmt.Errorf("%s; start the range after that", missing.Reason)
}

// outcomeIn returns the condition for the settlements of some kinds.
func outcomeIn(kinds ...fate.Kind) expr.Bool {
	var outcomes []string
	for _, k := range kinds {
		outcomes = append(outcomes, k.Outcome())
	}
	return col.Outcome.In(outcomes...)
}

// Acknowledgers implements trail.Selector.
func (reader *Reader) Acknowledgers(ctx context.Context, group string, topics []string, from, to int64) ([]trail.Acknowledger, error) {
	s := reader.searches()
	var a trail.Acknowledger
	var byClient fold[string, trail.Acknowledger]
	acks := settlementRows.between(from, to, rangesOfGroup(group, topics), outcomeIn(fate.Acknowledged))
	err := s.each(ctx, acks.best(maxAcknowledgers+1, col.Client.SQL), func() {
		byClient.add(a.Client, &a, func(sum, more *trail.Acknowledger) {
			sum.Offsets += more.Offsets
			sum.FirstMicros, sum.LastMicros = min(sum.FirstMicros, more.FirstMicros), max(sum.LastMicros, more.LastMicros)
		})
	}, col.Client.To(&a.Client), rangeLength.SumIf(hasKnownStart, &a.Offsets), col.At.Min(&a.FirstMicros), col.At.Max(&a.LastMicros))
	if len(byClient.values) > maxAcknowledgers {
		return nil, fmt.Errorf("%w: more than %d consumers acknowledged messages", trail.ErrTooLarge, maxAcknowledgers)
	}
	slices.SortFunc(byClient.values, func(a, b trail.Acknowledger) int { return cmp.Compare(a.Client, b.Client) })
	return append([]trail.Acknowledger{}, byClient.values...), err
}

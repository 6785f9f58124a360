package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
func (s *Reader) Select(ctx context.Context, sel *trail.Selection, after *trail.Message) ([]trail.Message, error) {
	s, err := s.steady(ctx)
	if err != nil {
		return nil, err
	}
	q := sel.Query
	q.Topic = ""
	copies := messageRows.where(selectableCopies(sel))
	for _, condition := range []func() (expr.Bool, error){
		func() (expr.Bool, error) { return s.matchesQuery(ctx, &q) },
		func() (expr.Bool, error) { return s.deliveredTo(ctx, &q, q.FromMicros) },
		func() (expr.Bool, error) { return s.inSelectedTime(ctx, sel) },
		func() (expr.Bool, error) { return s.withSelectedReports(ctx, sel) },
		func() (expr.Bool, error) { return s.withoutFollowUp(ctx, sel) },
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
	if after != nil {
		copies = copies.and(cursor{after.AppendedMicros, after.Position, after.Broker}.newer())
	}
	all, err := list(ctx, s, copies.first(trail.HistoryRows, order{by: copyOrder.by, byBroker: true}), func(m *trail.Message) []expr.Output {
		return []expr.Output{col.ID.To(&m.ID), col.StoreKey.To(&m.OffsetID), col.OriginID.To(&m.OriginID), col.Broker.To(&m.Broker),
			col.Topic.To(&m.Topic), col.QueueID.To(&m.QueueID), col.QueueOffset.To(&m.QueueOffset), col.Position.To(&m.Position),
			col.Appended.To(&m.AppendedMicros), col.OriginTopic.To(&m.OriginTopic), col.PopGroup.To(&m.PopGroup), col.Keys.To(&m.Keys), col.Tag.To(&m.Tag)}
	})
	for i := range all {
		all[i].OffsetID = offsetID(all[i].OffsetID, all[i].Position)
	}
	return all, asLimitError(err)
}

// inSelectedTime matches the copies that were stored in a selection's time range, or acknowledged in it if that is selected.
func (s *Reader) inSelectedTime(ctx context.Context, sel *trail.Selection) (expr.Bool, error) {
	if !sel.Acknowledged {
		return col.Appended.Between(sel.Query.FromMicros, sel.Query.ToMicros), nil
	}
	return s.joined(acknowledgedBy(sel), func() (expr.Bool, error) { return s.acknowledgedInGo(ctx, sel) })
}

// withSelectedReports is byReports for a selection, which must not be incomplete.
func (s *Reader) withSelectedReports(ctx context.Context, sel *trail.Selection) (expr.Bool, error) {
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

// acknowledgedRanges has the ranges that the group acknowledged in the time range.
//
// After a leader change, the start of a queue's first commit may be unknown. It is then where the previous settlement
// of that queue ended. If the trail has none, it is older than the queue's messages in the trail.
const acknowledgedRanges = `(
SELECT broker, topic, queue_id, from_offset, to_offset, client FROM $settlements AND $acked AND from_offset >= 0
UNION ALL
SELECT broker, topic, queue_id, greatest(previous_end, to_offset - $most), to_offset, client FROM (
	SELECT $queue AS q, broker, topic, queue_id, to_offset, client, position FROM $settlements AND $acked AND from_offset < 0
) AS open ASOF LEFT JOIN (
	SELECT $queue AS q, to_offset AS previous_end, position AS previous_position FROM $settlements
		AND $moves AND at < $to
		AND $queue IN (SELECT $queue FROM $settlements AND $acked AND from_offset < 0)
) AS previous ON open.q = previous.q AND open.position > previous.previous_position)`

// failedRanges has the ranges that the group sent back, unless it has moved back to them since.
const failedRanges = `(
SELECT broker, topic, queue_id, from_offset, to_offset FROM (
	SELECT $queue AS q, broker, topic, queue_id, from_offset, to_offset, position FROM $settlements
		AND $sentBack AND from_offset >= 0 AND at < $to
) AS failed LEFT JOIN (
	SELECT $queue AS q, argMax(to_offset, position) AS rewound_to, max(position) AS rewound_position FROM $settlements
		AND $rewound AND at < $to GROUP BY q
) AS rewound USING q WHERE position > rewound_position OR from_offset < rewound_to OR rewound_position = 0)`

// maxOpenRange limits a range with an unknown start. It exceeds the number of messages in any selection.
const maxOpenRange = 1_000_000

// acknowledgedBy returns the SQL condition for the copies that the group's consumers acknowledged in the time range.
//
// A remoting consumer acknowledges by committing an offset, which also passes the messages that it has sent back. An
// ordered one stores the dead letter itself just before it commits, which leaves no sent-back settlement.
//
// Unlike fate.Of, this does not require a delivery to the committing client. A replay must not leave out a message that
// a bad consumer committed, even if the journal has lost its delivery.
func acknowledgedBy(sel *trail.Selection) string {
	from, to, ofGroup := sel.Query.FromMicros, sel.Query.ToMicros, rangesOfGroup(sel.Group, sel.Topics)
	expand := strings.NewReplacer("$settlements", settlementsTable+" WHERE "+ofGroup.SQL,
		"$acked", expr.And(outcomeIn(fate.Acknowledged), col.At.Between(from, to)).SQL, "$sentBack", outcomeIn(fate.SentBack).SQL,
		"$moves", outcomeIn(fate.Acknowledged, fate.Began, fate.Reset, fate.Rewound).SQL, "$rewound", outcomeIn(fate.Rewound).SQL,
		"$queue", "cityHash64(broker, topic, queue_id)", "$most", strconv.Itoa(maxOpenRange), "$to", expr.Micros(to)).Replace
	acks := expand(acknowledgedRanges)
	acknowledged := atOffsetsOf(acks)
	if len(sel.Consumers) > 0 {
		// If a settlement does not name its consumer, the consumer that received the message has made it.
		theirs := col.Client.In(sel.Consumers...)
		received := deliveryRows.between(from-time.Hour.Microseconds(), to, ofGroup, theirs)
		acknowledged = fmt.Sprintf("(%s OR %s AND %s)", atOffsetsOf(acks+" WHERE "+theirs.SQL), atOffsetsOf(acks+" WHERE client = ''"),
			atOffsetsOf(deliveriesTable+" WHERE "+received.condition().SQL))
	}
	died := deadLettersAround(sel)
	return fmt.Sprintf("(%s AND %s AND NOT (%s) AND (origin_topic != '' OR id NOT IN (%s)))", acknowledged, col.Appended.Before(to).SQL,
		atOffsetsOf(expand(failedRanges)), died.sql(col.ID.To(new(string))))
}

// deadLettersAround returns the scan for the dead letters that an acknowledgment in a selection's time range may have followed.
func deadLettersAround(sel *trail.Selection) scan {
	return messageRows.between(sel.Query.FromMicros-minuteMicros, sel.Query.ToMicros, col.Topic.Is(trail.DeadPrefix+sel.Group),
		col.OriginTopic.In(sel.Topics...))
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
func (s *Reader) Acknowledgers(ctx context.Context, group string, topics []string, from, to int64) ([]trail.Acknowledger, error) {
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

package clickhouse

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const maxAcknowledgers = 10_000

// groupTopics matches the rows of the selected topics and of the group's retry topics. The prefix also matches the
// retry topics of groups with longer names, so the query must filter by group too.
const groupTopics = "(has({topics:Array(String)}, topic) OR startsWith(topic, {retry:String}))"

// selectableCopies matches the messages of the selected topics, and the group's own copies of them.
const selectableCopies = "(has({topics:Array(String)}, topic) AND pop_group IN ('', {owner:String})" +
	" OR (topic IN ({retry:String}, {dead:String}) AND pop_group = '' OR startsWith(topic, {retry:String})" +
	" AND pop_group = {owner:String}) AND has({topics:Array(String)}, origin_topic))"

func selectionArgs(group string, topics []string, from, to int64) []any {
	return []any{arg("owner", group), arg("topics", topics), arg("retry", trail.RetryPrefix+group),
		arg("dead", trail.DeadPrefix+group), arg("from", from), arg("to", to)}
}

// Select implements trail.Selector.
func (s *Reader) Select(ctx context.Context, sel *trail.Selection, after *trail.Message) ([]trail.Message, error) {
	q := sel.Query
	q.Topic = ""
	index, err := s, error(nil)
	if q.Field != "" { // a business ID is looked up in the index of places
		if index, err = s.steady(ctx); err != nil {
			return nil, err
		}
	}
	matches, err := index.matchesQuery(ctx, &q)
	if err != nil {
		return nil, err
	}
	f := &filter{}
	f.add(expr.And(matches, deliveredTo(&q, q.FromMicros)).SQL)
	f.add(selectableCopies, selectionArgs(sel.Group, sel.Topics, q.FromMicros, q.ToMicros)...)
	if sel.Acknowledged {
		s.acknowledgedBy(f, sel.Consumers)
	} else {
		f.add(inTimeRange("appended", "from"))
	}
	from, to := q.FromMicros, time.Now().Add(time.Minute).UnixMicro()
	if sel.Acknowledged { // a commit can follow long after the report
		from, to = from-time.Hour.Microseconds(), q.ToMicros+reportDelay.Microseconds()
	}
	reported, complete, err := s.byReports(ctx, &q, sel.Group, sel.Topics, from, to, 0)
	if err != nil {
		return nil, err
	}
	f.add(reported.SQL)
	if !complete {
		return nil, fmt.Errorf("%w: too many messages have errors; select one error, or a shorter range of acknowledgments", trail.ErrTooLarge)
	}
	if sel.Unfollowed != nil {
		// The acknowledged copy may be a retry, which is stored later.
		originals := messageRows.between(q.FromMicros, sel.StoredToMicros, col.Topic.In(sel.Topics...))
		f.add(col.Appended.From(q.FromMicros).SQL)
		f.add("id GLOBAL IN (" + originals.sql(col.ID.To(new(string))) + ")")
		stopped, err := s.withoutFollowUp(ctx, sel)
		if err != nil {
			return nil, err
		}
		f.add(stopped)
	}
	if len(sel.IDs) > 0 {
		f.add("id IN " + expr.List(sel.IDs))
	}
	if after != nil {
		f.add("(toUnixTimestamp64Micro(appended), position, broker) > ({afterMicros:Int64}, {afterPosition:Int64},"+
			" {afterBroker:String}) AND appended >= "+microsParam("afterMicros"), arg("afterMicros", after.AppendedMicros),
			arg("afterPosition", after.Position), arg("afterBroker", after.Broker))
	}
	all, err := collect(ctx, s, func(rows driver.Rows) (m trail.Message, err error) {
		err = rows.Scan(&m.ID, &m.OffsetID, &m.OriginID, &m.Broker, &m.Topic, &m.QueueID, &m.QueueOffset, &m.Position,
			&m.AppendedMicros, &m.OriginTopic, &m.PopGroup, &m.Keys, &m.Tag)
		return m, err
	}, fmt.Sprintf("SELECT id, offset_id, origin_id, broker, topic, queue_id, queue_offset, position, %s, origin_topic,"+
		" pop_group, keys, tag FROM %s WHERE %s ORDER BY appended, position, broker LIMIT %d", micros("appended"),
		messagesTable, f.where(), trail.HistoryRows), f.args...)
	return all, asLimitError(err)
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
const maxOpenRange = "1000000"

// acknowledgedBy restricts f to the copies that the group's consumers acknowledged in the time range.
//
// A remoting consumer acknowledges by committing an offset, which also passes the messages that it has sent back. An
// ordered one stores the dead letter itself just before it commits, which leaves no sent-back settlement.
//
// Unlike fate.Of, this does not require a delivery to the committing client. A replay must not leave out a message that
// a bad consumer committed, even if the journal has lost its delivery.
func (s *Reader) acknowledgedBy(f *filter, consumers []string) {
	const ofGroup = " WHERE group_name = {owner:String} AND " + groupTopics + " AND piece = 0"
	in := func(ranges string) string {
		return "(broker, topic, queue_id, queue_offset) IN (SELECT broker, topic, queue_id," +
			" arrayJoin(range(greatest(from_offset, 0), to_offset)) FROM " + ranges + ")"
	}
	term := in(acknowledgedRanges)
	if len(consumers) > 0 {
		// If a settlement does not name its consumer, the consumer that received the message has made it.
		const theirs = "has({consumers:Array(String)}, client)"
		term = fmt.Sprintf("(%s OR %s AND %s)", in(acknowledgedRanges+" WHERE "+theirs), in(acknowledgedRanges+" WHERE client = ''"),
			in("{deliveries:Table}"+ofGroup+" AND "+theirs+" AND sent >= $from - INTERVAL 1 HOUR AND sent < $to"))
		f.args = append(f.args, arg("consumers", consumers))
	}
	term += " AND appended < $to AND NOT (" + in(failedRanges) + ")" +
		" AND (origin_topic != '' OR id NOT IN (SELECT id FROM {messages:Table} WHERE topic = {dead:String}" +
		" AND has({topics:Array(String)}, origin_topic) AND appended >= $from - INTERVAL 1 MINUTE AND appended < $to))"
	f.add(strings.NewReplacer("$settlements", settlementsTable+ofGroup,
		"$acked", outcomeIn(fate.Acknowledged).SQL+" AND "+inTimeRange("at", "from"), "$sentBack", outcomeIn(fate.SentBack).SQL,
		"$moves", outcomeIn(fate.Acknowledged, fate.Began, fate.Reset, fate.Rewound).SQL, "$rewound", outcomeIn(fate.Rewound).SQL,
		"$queue", "cityHash64(broker, topic, queue_id)",
		"$most", maxOpenRange, "$from", typedTime(microsParam("from")), "$to", microsParam("to")).Replace(term))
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
	all, err := collect(ctx, s, func(rows driver.Rows) (a trail.Acknowledger, err error) {
		err = rows.Scan(&a.Client, &a.Offsets, &a.FirstMicros, &a.LastMicros)
		return a, err
	}, fmt.Sprintf("SELECT toString(client) AS consumer, toInt64(sumIf(to_offset - from_offset, from_offset >= 0)), %s, %s FROM %s"+
		" WHERE group_name = {owner:String} AND %s AND piece = 0 AND outcome = 'acknowledged' AND %s"+
		" GROUP BY consumer ORDER BY consumer LIMIT %d", micros("min(at)"), micros("max(at)"), settlementsTable, groupTopics,
		inTimeRange("at", "from"), maxAcknowledgers+1), selectionArgs(group, topics, from, to)...)
	if len(all) > maxAcknowledgers {
		return nil, fmt.Errorf("%w: more than %d consumers acknowledged messages", trail.ErrTooLarge, maxAcknowledgers)
	}
	return all, err
}

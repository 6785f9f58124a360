package clickhouse

import (
	"context"
	"fmt"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

var _ trail.Selector = (*Store)(nil)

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
func (s *Store) Select(ctx context.Context, sel *trail.Selection, after *trail.Message) ([]trail.Message, error) {
	q := sel.Query
	q.Topic = ""
	f := s.queryFilter(&q)
	f.add(selectableCopies, selectionArgs(sel.Group, sel.Topics, q.FromMicros, q.ToMicros)...)
	if sel.Acknowledged {
		s.acknowledgedBy(f, sel.Consumers)
	} else {
		f.add(inTimeRange("appended", "from"))
	}
	if len(sel.IDs) > 0 {
		f.add("id IN " + sqlList(sel.IDs))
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
		" pop_group, keys, tag FROM %s.messages WHERE %s ORDER BY appended, position, broker LIMIT %d", micros("appended"),
		s.o.Database, f.where(), trail.HistoryRows), f.args...)
	if exceededLimit(err) {
		err = fmt.Errorf("%w: %s", trail.ErrTooLarge, reason(err))
	}
	return all, err
}

// acknowledgedBy restricts f to the copies that the group's consumers acknowledged in the time range.
//
// A remoting consumer acknowledges by committing an offset, which also passes the messages that it has sent back. An
// ordered one stores the dead letter itself, which leaves no sent-back settlement.
func (s *Store) acknowledgedBy(f *filter, consumers []string) {
	const offsets = "(broker, topic, queue_id, queue_offset) IN (SELECT broker, topic, queue_id," +
		" arrayJoin(range(from_offset, to_offset)) FROM $db.%s WHERE group_name = {owner:String} AND " + groupTopics +
		" AND piece = 0 AND from_offset >= 0 AND %s)"
	acked := "outcome = 'acknowledged' AND " + inTimeRange("at", "from")
	term := fmt.Sprintf(offsets, "settlements", acked)
	if len(consumers) > 0 {
		// If a settlement does not name its consumer, the consumer that received the message has made it.
		const theirs = "has({consumers:Array(String)}, client)"
		term = fmt.Sprintf("(%s OR %s AND %s)", fmt.Sprintf(offsets, "settlements", acked+" AND "+theirs),
			fmt.Sprintf(offsets, "settlements", acked+" AND client = ''"),
			fmt.Sprintf(offsets, "deliveries", theirs+" AND sent >= $from - INTERVAL 1 HOUR AND sent < $to"))
		f.args = append(f.args, arg("consumers", consumers))
	}
	term += " AND appended < $to AND NOT " + fmt.Sprintf(offsets, "settlements", "outcome = 'sent-back' AND at < $to") +
		" AND (origin_topic != '' OR id NOT IN (SELECT id FROM $db.messages WHERE topic = {dead:String}" +
		" AND has({topics:Array(String)}, origin_topic) AND appended < $to))"
	f.add(strings.NewReplacer("$db", s.o.Database, "$from", microsParam("from"), "$to", microsParam("to")).Replace(term))
}

// Acknowledgers implements trail.Selector.
func (s *Store) Acknowledgers(ctx context.Context, group string, topics []string, from, to int64) ([]trail.Acknowledger, error) {
	all, err := collect(ctx, s, func(rows driver.Rows) (a trail.Acknowledger, err error) {
		err = rows.Scan(&a.Client, &a.Offsets, &a.FirstMicros, &a.LastMicros)
		return a, err
	}, fmt.Sprintf("SELECT toString(client) AS consumer, toInt64(sum(to_offset - from_offset)), %s, %s FROM %s.settlements"+
		" WHERE group_name = {owner:String} AND %s AND piece = 0 AND from_offset >= 0 AND outcome = 'acknowledged' AND %s"+
		" GROUP BY consumer ORDER BY consumer LIMIT %d", micros("min(at)"), micros("max(at)"), s.o.Database, groupTopics,
		inTimeRange("at", "from"), maxAcknowledgers+1), selectionArgs(group, topics, from, to)...)
	if len(all) > maxAcknowledgers {
		return nil, fmt.Errorf("%w: more than %d consumers acknowledged messages", trail.ErrTooLarge, maxAcknowledgers)
	}
	return all, err
}

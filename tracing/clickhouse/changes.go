package clickhouse

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	changesRead = 300_000 // newest events that are looked through
	sameWithin  = 10      // s: ports and nodes tell one event within this time
	// instance is a client ID without what is new after each start: 10.0.0.7@4711#88… is 10.0.0.7.
	instance = `replaceRegexpOne(client, '@[0-9]+([#@].*)?$', '')`
	digits   = `replaceRegexpAll(text, '[0-9]+(,[0-9]{3})*', '…')`
)

// unchanged are kinds that change nothing, or that one client makes by the thousand.
var unchanged = []string{"connect", "disconnect", trail.KindRefusal, "verify", "dead-letter-resent"}

// Changes implements trail.Changes.
func (s *Store) Changes(ctx context.Context, q trail.ChangesQuery) ([]trail.Repeated, error) {
	f := &filter{}
	f.add("at >= "+microsParam("from")+" AND at < "+microsParam("to"), arg("from", q.FromMicros),
		arg("to", q.ToMicros))
	f.add("NOT has({unchanged:Array(String)}, kind)", arg("unchanged", unchanged))
	f.add(fmt.Sprintf("NOT (kind = '%s' AND detail['%s'] IN ('%s', '%s'))", trail.KindLeaderChange, trail.DetailState,
		trail.StateFollows, trail.StateNobody))
	if q.Topics != nil {
		f.add("(topic = '' OR has({topics:Array(String)}, topic))", arg("topics", q.Topics))
	}
	if q.Groups != nil {
		f.add("(group_name = '' OR has({groups:Array(String)}, group_name))", arg("groups", q.Groups))
	}
	like := "PARTITION BY kind, topic, group_name, who, alike"
	sql := strings.Join([]string{
		"SELECT " + micros("t") + ", kind, topic, group_name, client, a, n, text, c, d, times, " + micros("since"),
		"FROM (SELECT *, count() OVER (" + like + ") AS times, min(t) OVER (" + like + ") AS since,",
		"row_number() OVER (" + like + " ORDER BY t DESC) AS newest",
		"FROM (SELECT min(at) AS t, kind, topic, group_name, client, text, argMin(addr, at) AS a, argMin(node, at) AS n,",
		"max(count) AS c, argMin(detail, at) AS d, " + instance + " AS who, " + digits + " AS alike",
		"FROM (SELECT * FROM " + s.o.Database + ".happenings WHERE " + f.where(),
		fmt.Sprintf("ORDER BY at DESC LIMIT %d)", changesRead),
		"GROUP BY kind, topic, group_name, client, text, detail['alarm'], detail['offsets'],",
		fmt.Sprintf("intDiv(toUnixTimestamp(at), %d)))", sameWithin),
		fmt.Sprintf("WHERE newest <= %d ORDER BY t DESC LIMIT %d", trail.ChangesAlike, trail.ChangesMax),
	}, " ")
	return collect(ctx, s, scanRepeated, sql, f.args...)
}

func scanRepeated(rows driver.Rows) (r trail.Repeated, err error) {
	h := &r.Happening
	err = rows.Scan(&h.AtMicros, &h.Kind, &h.Topic, &h.Group, &h.Client, &h.Addr, &h.Node, &h.Text, &h.Count, &h.Detail,
		&r.Times, &r.SinceMicros)
	return r, err
}

// TopicEvents implements trail.TopicEvents.
func (s *Store) TopicEvents(ctx context.Context, topics []string, from int64) ([]trail.Happening, error) {
	return collect(ctx, s, scanHappening,
		fmt.Sprintf("SELECT %s FROM %s.happenings WHERE at >= %s AND kind = '%s' AND has({topics:Array(String)}, topic) ORDER BY at DESC LIMIT %d",
			happeningColumns, s.o.Database, microsParam("from"), trail.AboutTopic, happeningsTop), arg("from", from),
		arg("topics", topics))
}

// Flow implements trail.Changes.
func (s *Store) Flow(ctx context.Context, q trail.FlowQuery) ([]trail.Rate, error) {
	if q.StepMicros < time.Minute.Microseconds() {
		return s.closely(ctx, &q)
	}
	f := &filter{}
	f.add("minute >= toDateTime(intDiv({from:Int64}, 1000000), 'UTC') AND minute < toDateTime(intDiv({to:Int64} + 999999, 1000000), 'UTC')",
		arg("from", q.FromMicros), arg("to", q.ToMicros))
	f.ofFlow(&q, "step = 'store' OR ")
	sql := fmt.Sprintf("SELECT intDiv(toInt64(toUnixTimestamp(minute)) * 1000000, {step:Int64}) * {step:Int64} AS t, '', '', step, sum(count), sum(bytes), sumMap(buckets)"+
		" FROM %s.rollup_minute WHERE %s GROUP BY t, step ORDER BY t, step LIMIT %d", s.o.Database, f.where(), rateRowsMax)
	return collect(ctx, s, scanRate, sql, append(f.args, arg("step", q.StepMicros))...)
}

// ofFlow adds the topics and the group; whatever is excepted has no group.
func (f *filter) ofFlow(q *trail.FlowQuery, except string) {
	if q.Topics != nil {
		f.add("has({topics:Array(String)}, topic)", arg("topics", q.Topics))
	}
	if q.Group != "" {
		f.add("("+except+"group_name = {group:String})", arg("group", q.Group))
	}
}

// closely counts in the rows themselves.
func (s *Store) closely(ctx context.Context, q *trail.FlowQuery) ([]trail.Rate, error) {
	var all []trail.Rate
	for _, part := range []struct{ step, table, at, count, where, p99 string }{
		{"store", "messages", "appended", "count()", "1",
			"quantileIf(0.99)(dateDiff('microsecond', received, acked), acked > received AND toUnixTimestamp64Micro(received) > 0)"},
		{"deliver", "deliveries", "sent", "toUInt64(sum(messages))", "piece = 0", "toFloat64(0)"},
		{"ack", "settlements", "at", "toUInt64(sum(to_offset - from_offset))",
			"piece = 0 AND from_offset >= 0 AND outcome = 'acknowledged'", "toFloat64(0)"},
	} {
		f := &filter{}
		f.add(part.where)
		f.add(part.at+" >= "+microsParam("from")+" AND "+part.at+" < "+microsParam("to"), arg("from", q.FromMicros),
			arg("to", q.ToMicros))
		if part.step == "store" {
			f.ofFlow(&trail.FlowQuery{Topics: q.Topics}, "")
		} else {
			f.ofFlow(q, "")
		}
		rows, err := collect(ctx, s, func(rows driver.Rows) (r trail.Rate, err error) {
			r.Step = part.step
			err = rows.Scan(&r.AtMicros, &r.Count, &r.P99)
			return r, err
		}, fmt.Sprintf("SELECT intDiv(toUnixTimestamp64Micro(%s), {step:Int64}) * {step:Int64} AS t, %s, ifNotFinite(%s, 0) FROM %s.%s WHERE %s GROUP BY t ORDER BY t LIMIT %d",
			part.at, part.count, part.p99, s.o.Database, part.table, f.where(), rateRowsMax),
			append(f.args, arg("step", q.StepMicros))...)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}

package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// maxTrafficMessages is the approximate number of messages that Traffic counts, starting with the newest.
const maxTrafficMessages = 20_000_000

// sendCodes is the SQL list of the request codes for sending messages.
const sendCodes = "('10', '310', '320')"

// Traffic implements trail.TrafficReader.
func (s *Store) Traffic(ctx context.Context, from, to int64) (trail.Traffic, error) {
	out := trail.Traffic{FromMicros: from}
	f := &filter{}
	f.add(userTopics)
	counts, err := s.storedBy(ctx, f, from, to, max(1, (to-from)/maxCounts/time.Minute.Microseconds()+1)*
		time.Minute.Microseconds())
	if err != nil {
		return out, err
	}
	for i, total := len(counts)-1, uint64(0); i > 0; i-- {
		total += counts[i].Count
		if total+counts[i-1].Count > maxTrafficMessages {
			out.FromMicros = max(from, counts[i].AtMicros)
			break
		}
	}
	users := userTopics + " AND piece = 0"
	const none = "''"
	all := []trafficQuery{
		{&out.Sent, "topic", "producer_group", "producer_client", "producer_addr", "count()", "messages", "appended",
			userTopics + " AND timing IN ('', '" + trail.TimingFired + "')"},
		{&out.Refused, "topic", none, "client", "addr", "sum(count)", "happenings", "at",
			"kind = '" + trail.KindRefusal + "' AND topic != '' AND detail['requestCode'] IN " + sendCodes},
		{&out.Taken, "topic", "group_name", "client", "addr", "sum(messages)", "deliveries", "sent", users},
		{&out.Failed, "topic", "group_name", none, none, "sum(to_offset - from_offset)", "settlements", "at",
			users + " AND from_offset >= 0 AND outcome IN ('sent-back', 'lease-expired')"},
		{&out.Dead, "origin_topic", fmt.Sprintf("substring(topic, %d)", len(trail.DeadPrefix)+1), none, none, "count()",
			"messages", "appended", "startsWith(topic, '" + trail.DeadPrefix + "')"},
	}
	asked := make([]func(context.Context) error, len(all))
	for i := range all {
		asked[i] = func(ctx context.Context) (err error) {
			*all[i].list, err = collect(ctx, s, scanClientCount, all[i].sql(s.o.Database), arg("from", out.FromMicros),
				arg("to", to))
			return err
		}
	}
	return out, parallel(ctx, asked)
}

// trafficQuery holds the SQL fragments for one list of a Traffic result.
type trafficQuery struct {
	list                                                 *[]trail.ClientCount
	topic, group, client, addr, count, table, at, filter string
}

func (c *trafficQuery) sql(database string) string {
	return fmt.Sprintf("SELECT toString(%s) AS t, toString(%s) AS g, toString(%s) AS c, toString(any(%s)), toUInt64(%s) AS n"+
		" FROM %s.%s WHERE %s AND %s GROUP BY t, g, c HAVING n > 0 ORDER BY n DESC, t, g, c LIMIT %d",
		c.topic, c.group, c.client, c.addr, c.count, database, c.table, inTimeRange(c.at, "from"), c.filter,
		trail.MaxTrafficRows)
}

func scanClientCount(rows driver.Rows) (f trail.ClientCount, err error) {
	err = rows.Scan(&f.Topic, &f.Group, &f.Client, &f.Addr, &f.Count)
	return f, err
}

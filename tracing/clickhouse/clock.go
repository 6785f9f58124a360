package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// clockAround is how far before and after a message its producer's other messages are compared.
const clockAround = 10 * time.Minute

// senderClock estimates the clock error of a message's producer, if the message's timestamps are
// implausible.
func (s *Store) senderClock(ctx context.Context, m *trail.Message) (c trail.SenderClock, err error) {
	if !m.HasSuspectClock() || m.ProducerClient == "" {
		return c, nil
	}
	f := &filter{}
	f.add("topic = {topic:String} AND producer_client = {client:String} AND appended >= "+microsParam("from")+
		" AND appended < "+microsParam("to")+" AND timing IN ('', 'parked', 'half') AND born > toDateTime64(0, 6) AND received > toDateTime64(0, 6)",
		arg("topic", m.Topic), arg("client", m.ProducerClient),
		arg("from", m.AppendedMicros-clockAround.Microseconds()),
		arg("to", m.AppendedMicros+clockAround.Microseconds()))
	found, err := collect(ctx, s, func(rows driver.Rows) (c trail.SenderClock, err error) {
		err = rows.Scan(&c.LeastMicros, &c.Messages, &c.SpanMicros)
		return c, err
	}, fmt.Sprintf("SELECT toInt64(min(dateDiff('microsecond', born, received))), count(), toInt64(dateDiff('microsecond', min(appended), max(appended))) FROM %s.messages WHERE %s",
		s.o.Database, f.where()), f.args...)
	if err != nil || len(found) == 0 {
		return c, err
	}
	return found[0], nil
}

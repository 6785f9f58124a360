package clickhouse

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// clockAround is how far before and after a message its producer's other messages are compared.
const clockAround = 10 * time.Minute

// If the topic has more than clockMessages messages in that time, only three short windows are compared.
const clockMessages = 500_000

// senderClock estimates the clock error of a message's producer, if the message's timestamps are
// implausible.
func (s lifecycles) senderClock(ctx context.Context, m *trail.Message) (c trail.SenderClock, err error) {
	if !m.HasSuspectClock() || m.ProducerClient == "" {
		return c, nil
	}
	around := clockAround.Microseconds()
	from, to := m.AppendedMicros-around, m.AppendedMicros+around
	counts, err := s.storedBy(ctx, []string{m.Topic}, from, to, minuteMicros)
	if err != nil {
		return c, err
	}
	var stored int64
	for _, minute := range counts {
		stored += int64(minute.Count)
	}
	sends := messageRows.between(from, to, col.Topic.Is(m.Topic), col.ProducerClient.Is(m.ProducerClient),
		col.Timing.In("", trail.TimingParked, trail.TimingHalf), col.Born.From(1), col.Received.From(1))
	if stored > clockMessages {
		half := int64(len(counts)) * minuteMicros * (clockMessages / 6) / stored
		var moments []expr.Bool
		for _, at := range []int64{counts[min(1, len(counts)-1)].AtMicros, m.AppendedMicros, counts[max(0, len(counts)-2)].AtMicros} {
			moments = append(moments, col.Appended.Between(at-half, at+half+1))
		}
		sends = sends.and(expr.Or(moments...))
	}
	var least int64
	var messages uint64
	var times, span trail.Range
	err = s.each(ctx, sends, func() {
		if c.Messages == 0 {
			c.LeastMicros, span = least, times
		}
		span = hull(span, times)
		c.LeastMicros, c.Messages, c.SpanMicros = min(c.LeastMicros, least), c.Messages+messages, span.To-span.From
	}, col.Received.Micros().Minus(col.Born.Micros()).Min(&least), expr.Count(&messages), col.Appended.Min(&times.From), col.Appended.Max(&times.To))
	if err != nil {
		return trail.SenderClock{}, err
	}
	return c, nil
}

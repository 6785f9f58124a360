package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// isScheduledByUser matches the first parked copy of each scheduled message, but no retries.
var isScheduledByUser = expr.And(inParkingTopic, col.Timing.Is(trail.TimingParked), expr.Not(col.RealTopic.HasPrefix("%")))

// Traffic implements trail.TrafficReader.
func (reader *Reader) Traffic(ctx context.Context, from, to int64) (trail.Traffic, error) {
	s := reader.sums()
	from, end := inWholeCells(ctx, from, to)
	out := trail.Traffic{FromMicros: from}
	type fields = []expr.Output
	count := func(dest *[]trail.ClientCount, q scan, outputs func(*trail.ClientCount) fields) func(context.Context) error {
		return func(ctx context.Context) (err error) {
			*dest, err = s.countByClient(ctx, q, outputs)
			return err
		}
	}
	err := parallel(ctx, []func(context.Context) error{
		func(ctx context.Context) (err error) {
			out.FirstMicros, err = s.firstSend(ctx, from, end)
			return err
		},
		func(ctx context.Context) error { return s.countMessages(ctx, from, end, &out) },
		count(&out.Refused, eventRows.between(from, to, col.Kind.Is(trail.KindRefusal), col.Topic.IsNot(""), isAboutSend), func(c *trail.ClientCount) fields {
			return fields{col.Topic.To(&c.Topic), col.Client.To(&c.Client), col.Addr.To(&c.Addr).As("any($1)"), col.Count.Sum(&c.Count)}
		}),
		count(&out.Taken, deliveryRows.between(from, end, inUserTopic, isFirstPiece).fromTotals(), func(c *trail.ClientCount) fields {
			return fields{col.Topic.To(&c.Topic), col.Group.To(&c.Group), col.Client.To(&c.Client), col.Addr.To(&c.Addr), col.Messages.Sum(&c.Count)}
		}),
		count(&out.Failed, settlementRows.between(from, end, inUserTopic, isFirstPiece, outcomeIn(fate.SentBack, fate.LeaseExpired)).fromTotals(),
			func(c *trail.ClientCount) fields {
				return fields{col.Topic.To(&c.Topic), col.Group.To(&c.Group), rangeLength.SumIf(hasKnownStart, &c.Count)}
			}),
	})
	return out, err
}

// roundedFrom is the length from which a range that reaches the present may start up to a cell earlier.
const roundedFrom = 5 * time.Minute

// inWholeCells is like untilNow, but also moves the start of such a range to the start of its cell.
func inWholeCells(ctx context.Context, from, to int64) (_, end int64) {
	if began, _ := trail.Began(ctx); to >= began.UnixMicro() && to-from >= roundedFrom.Microseconds() {
		from = from / trail.CellMicros * trail.CellMicros
	}
	return from, untilNow(ctx, to)
}

// firstSend returns trail.Traffic.FirstMicros.
func (s sums) firstSend(ctx context.Context, from, to int64) (first int64, err error) {
	var at int64
	sends := messageRows.between(from-min(to-from, time.Hour.Microseconds()), from, inUserTopic, isReadable)
	err = s.each(ctx, sends.first(1, order{}), func() { first = from - 1 }, col.Appended.To(&at))
	if err != nil || first != 0 {
		return first, err
	}
	sends.from, sends.to = from, to
	err = s.each(ctx, sends.fromTotals(), func() { first = min(cmp.Or(first, at), at) }, col.Appended.Min(&at))
	return first, err
}

// CountStored implements trail.Flows.
func (reader *Reader) CountStored(ctx context.Context, from, to int64) (map[string]uint64, error) {
	s := reader.sums()
	var topic string
	var n uint64
	counts := map[string]uint64{}
	from, to = inWholeCells(ctx, from, to)
	sends := messageRows.between(from, to, inUserTopic, isReadable).fromTotals().streamed()
	return counts, s.each(ctx, sends, func() { counts[topic] += n }, col.Topic.To(&topic), expr.Count(&n))
}

// countMessages counts the readable and the scheduled messages of each producer, and the dead letters, in one query. A scheduled
// message counts for its destination.
func (s sums) countMessages(ctx context.Context, from, to int64, out *trail.Traffic) error {
	var c trail.ClientCount
	var destination, origin string
	var readable, parked, dead clientSums
	q := messageRows.between(from, to, expr.Or(expr.And(inUserTopic, isReadable), isScheduledByUser, inDeadTopic)).fromTotals()
	err := s.each(ctx, q.streamed(), func() {
		row, sums := c, &readable
		if group, isDead := strings.CutPrefix(c.Topic, trail.DeadPrefix); isDead {
			row, sums = trail.ClientCount{Topic: origin, Group: group, Count: c.Count}, &dead
		} else if row.Timing == trail.TimingParked {
			row.Topic, row.Timing, sums = destination, "", &parked
		}
		sums.count(&row)
	}, col.Topic.To(&c.Topic), col.RealTopic.To(&destination), col.OriginTopic.To(&origin), col.ProducerGroup.To(&c.Group),
		col.ProducerClient.To(&c.Client), col.ProducerAddr.To(&c.Addr), col.Timing.To(&c.Timing), expr.Count(&c.Count))
	out.Sent, out.Scheduled, out.Dead = readable.largest(), parked.largest(), dead.largest()
	return err
}

// countByClient adds up the counts of each topic, group and client, and returns the largest ones.
func (s sums) countByClient(ctx context.Context, q scan, fields func(*trail.ClientCount) []expr.Output) ([]trail.ClientCount, error) {
	var c trail.ClientCount
	var sums clientSums
	err := s.each(ctx, q.streamed(), func() { sums.count(&c) }, fields(&c)...)
	return sums.largest(), err
}

// clientSums holds a sum for each topic, group, client and timing, with one of the client's addresses.
type clientSums struct {
	fold[[4]string, trail.ClientCount]
}

func (sums *clientSums) count(c *trail.ClientCount) {
	sums.add([4]string{c.Topic, c.Group, c.Client, c.Timing}, c, func(sum, more *trail.ClientCount) {
		sum.Count, sum.Addr = sum.Count+more.Count, max(sum.Addr, more.Addr)
	})
}

func (sums *clientSums) largest() []trail.ClientCount {
	all := matching(sums.values, func(c *trail.ClientCount) bool { return c.Count > 0 })
	slices.SortFunc(all, func(a, b trail.ClientCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Client, b.Client),
			cmp.Compare(a.Timing, b.Timing))
	})
	return all[:min(len(all), trail.MaxTrafficRows)]
}

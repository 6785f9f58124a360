package clickhouse

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on samples of retries and dead letters.
const (
	maxSampledCopies = 5000
	// firstMinutes limits the minutes that are searched for original messages. Each costs one or
	// two granules.
	firstMinutes = 60
)

// sampleCopies samples retries or dead letters by a hash of their log position, and finds some of
// their original messages.
func (s samples) sampleCopies(ctx context.Context, q *trail.SampleQuery, out *trail.Sample) error {
	kind := inDeadTopic
	if q.Copies != trail.StateDead { // a failed first delivery produces exactly one such copy: a first retry or an immediate dead letter
		kind = expr.And(expr.Or(inRetryTopic, inDeadTopic, expr.And(inParkingTopic, col.RealTopic.HasPrefix(trail.RetryPrefix))),
			col.ReconsumeTimes.Is(1), col.Timing.In("", trail.TimingParked), col.ResentFrom.Is(""))
	}
	copies := messageRows.between(q.FromMicros, q.ToMicros, kind, ownerOfCopy.IsIfSet(q.Group), col.OriginTopic.IsIfSet(q.Topic))
	shuffled := col.Position.Map("toInt64(bitShiftRight(intHash64($1), 1))", func(p int64) int64 { return int64(expr.IntHash64(p) >> 1) })
	var err error
	out.Looked = trail.SampleInfo{FromMicros: q.FromMicros, ToMicros: q.ToMicros, Share: 1, Moments: 1}
	out.Messages, err = s.messages(ctx, copies.first(maxSampledCopies, order{by: []expr.Number{shuffled}, byBroker: true}))
	out.Looked.Messages = uint64(len(out.Messages))
	out.Looked.Stored = out.Looked.Messages
	if err != nil || len(out.Messages) == 0 {
		return err
	}
	if len(out.Messages) == maxSampledCopies {
		var n uint64
		out.Looked.Stored = 0
		err = s.each(ctx, copies, func() { out.Looked.Stored += n }, expr.Count(&n))
		out.Looked.Share = float64(maxSampledCopies) / float64(max(out.Looked.Stored, maxSampledCopies))
	}
	if err != nil {
		return err
	}
	return s.firstCopies(ctx, q, out)
}

// firstCopies finds the original messages of the sampled copies. It searches by creation time, and
// only in the minutes with the most copies, so it misses messages whose producer's clock is wrong.
func (s samples) firstCopies(ctx context.Context, q *trail.SampleQuery, out *trail.Sample) error {
	type minute struct {
		topic   string
		seconds int64
	}
	oldest, copies, ids := out.Messages[0].BornMicros, map[minute]int{}, make([]string, len(out.Messages))
	for i := range out.Messages {
		m := &out.Messages[i]
		oldest, ids[i] = min(oldest, m.BornMicros), m.ID
		copies[minute{m.OriginTopic, max(0, m.BornMicros) / 60e6 * 60}]++
	}
	busiest := slices.SortedFunc(maps.Keys(copies), func(a, b minute) int {
		return cmp.Or(copies[b]-copies[a], cmp.Compare(a.topic, b.topic), cmp.Compare(a.seconds, b.seconds))
	})
	minutes, earliest := map[expr.Tuple]bool{}, int64(recent.Never)
	for _, m := range busiest[:min(len(busiest), firstMinutes/2)] { // it may have been stored in the next minute
		for _, at := range []int64{m.seconds, m.seconds + 60} {
			minutes[expr.Tuple{Texts: [2]string{m.topic}, Numbers: [3]int64{at}}] = true
		}
		earliest = min(earliest, m.seconds*1e6)
	}
	originals := messageRows.since(earliest, isReadable, expr.TupleIn([]expr.Text{col.Topic}, []expr.Number{col.Appended.Minute()}, minutes),
		col.ID.In(distinct(ids...)...))
	since := max(oldest, time.Now().Add(-s.o.KeepFor).UnixMicro()) - maxClockSkew
	var err error
	out.First, err = s.withRanges(ctx, originals, sampledFields, q.Group, since, out)
	return err
}

// ownerOfCopy is trail.Message.Owner. Its SQL is that of the views.
var ownerOfCopy = expr.Text{SQL: owner(""), Eval: func(s *recent.Segment) func(int) string {
	popGroup, timing, topic, realTopic := col.PopGroup.Eval(s), col.Timing.Eval(s), col.Topic.Eval(s), col.RealTopic.Eval(s)
	return func(row int) string {
		m := trail.Message{PopGroup: popGroup(row), Timing: timing(row), Topic: topic(row), RealTopic: realTopic(row)}
		return m.Owner()
	}
}}

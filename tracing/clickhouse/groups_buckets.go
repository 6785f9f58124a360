package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// For a long range, only the last minute of each bucket and the newest minutes are read. Buckets are
// widened when there are many messages, so that a query for a day costs little more than one for an hour.
const (
	groupSlice     = time.Minute
	groupSliceRows = 2_000_000 // approximate number of messages to read
	minGroupSteps  = 24
)

// planBuckets decides how much of each bucket is read, and widens the buckets if the rollup shows
// too many messages.
func (a *groupQuery) planBuckets(ctx context.Context) error {
	minute, span := groupSlice.Microseconds(), a.q.ToMicros-a.q.FromMicros
	a.out.StepMicros = a.q.StepMicros
	if a.q.StepMicros <= 2*minute {
		return nil
	}
	sums, err := a.s.minutes(ctx, minuteQuery{from: a.q.FromMicros, to: a.q.ToMicros + 1, step: trail.StepStore,
		where: func(topic, _, _ expr.Text) expr.Bool { return topic.In(a.q.Topics...) }})
	if err != nil {
		return err
	}
	n := sums.at(minuteKey{step: trail.StepStore}, zero).count
	a.q.StepMicros = longerStep(a.q.StepMicros, span, int64(n))
	a.out.StepMicros, a.out.SliceMicros = a.q.StepMicros, minute
	return nil
}

// longerStep returns the bucket width for a range with the given number of messages. The result is
// a whole number of minutes, and at least step.
func longerStep(step, span, messages int64) int64 {
	minute := groupSlice.Microseconds()
	each := int64(float64(messages) / float64(span) * float64(minute))
	step = max(step, span/max(minGroupSteps, groupSliceRows/max(1, each)))
	return (step + minute - 1) / minute * minute
}

// slices returns the condition that limits a time column to the part of each bucket that is read.
func (a *groupQuery) slices(at expr.Time) expr.Bool {
	if a.out.SliceMicros == 0 {
		return expr.True
	}
	step, minute := a.q.StepMicros, a.out.SliceMicros
	newest := (a.q.ToMicros - 1) / minute
	minutes := []int64{newest - 1, newest}
	for end := a.q.FromMicros/step*step + step; end/minute <= newest; end += step {
		minutes = append(minutes, end/minute-1)
	}
	for i := range minutes {
		minutes[i] *= minute / time.Second.Microseconds()
	}
	return at.Minute().In(minutes...)
}

// byBucket visits the totals of a table for each queue and bucket, which it stores in key.
func (a *groupQuery) byBucket(ctx context.Context, t *heldTable, where expr.Bool, key *queueStep, visit func(), outputs ...expr.Output) error {
	q, step := t.between(a.q.FromMicros, a.end, where, a.slices(t.at)).bySteps(a.q.StepMicros, &key.step)
	return a.s.each(ctx, q, visit, slices.Concat(queueFields(&key.QueueRef), []expr.Output{step}, outputs)...)
}

// compareBuckets orders by broker group, topic, queue and time.
func compareBuckets(a, b trail.QueueRef, atA, atB int64) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), trail.CompareQueues(a, b), cmp.Compare(atA, atB))
}

func (a *groupQuery) taken(ctx context.Context) error {
	type ofClient struct {
		queueStep
		client string
	}
	var key queueStep
	var t trail.TakenStep
	all := fold[ofClient, trail.TakenStep]{values: []trail.TakenStep{}}
	err := a.byBucket(ctx, deliveryRows, a.ofGroup(), &key, func() {
		t.QueueRef, t.AtMicros = key.QueueRef, key.step*a.q.StepMicros
		all.add(ofClient{key, t.Client}, &t, func(sum, more *trail.TakenStep) {
			sum.FirstMicros, sum.LastMicros, sum.To = min(sum.FirstMicros, more.FirstMicros), max(sum.LastMicros, more.LastMicros), max(sum.To, more.To)
		})
	}, col.Client.To(&t.Client), col.Sent.Min(&t.FirstMicros), col.Sent.Max(&t.LastMicros), col.ToOffset.Max(&t.To))
	slices.SortFunc(all.values, func(x, y trail.TakenStep) int {
		return compareBuckets(x.QueueRef, y.QueueRef, x.FirstMicros, y.FirstMicros)
	})
	a.out.Taken = all.values
	return err
}

func (a *groupQuery) settled(ctx context.Context) error {
	type moves struct {
		trail.SettledStep
		first, last int64 // log positions
	}
	var key queueStep
	var m moves
	var outcome string
	var all fold[queueStep, moves]
	err := a.byBucket(ctx, settlementRows, expr.And(a.ofGroup(), expr.Not(outcomeIn(fate.LeaseChanged))), &key, func() {
		m.QueueRef, m.AtMicros = key.QueueRef, key.step*a.q.StepMicros
		m.Jumped = outcome == fate.Reset.Outcome() || outcome == fate.Rewound.Outcome()
		if outcome != fate.Acknowledged.Outcome() {
			m.Acknowledged = 0
		}
		all.add(key, &m, func(sum, more *moves) {
			if more.first < sum.first {
				sum.first, sum.From = more.first, more.From
			}
			if more.last > sum.last {
				sum.last, sum.To = more.last, more.To
			}
			sum.Acknowledged, sum.Jumped = sum.Acknowledged+more.Acknowledged, sum.Jumped || more.Jumped
		})
	}, col.Outcome.To(&outcome), col.FromOffset.To(&m.From).As("argMin($1, position)"), col.ToOffset.To(&m.To).As("argMax($1, position)"),
		col.Position.Min(&m.first), col.Position.Max(&m.last), newlySettled(&m.Acknowledged))
	a.out.Settled = make([]trail.SettledStep, len(all.values))
	for i := range all.values {
		a.out.Settled[i] = all.values[i].SettledStep
	}
	slices.SortFunc(a.out.Settled, func(x, y trail.SettledStep) int {
		return compareBuckets(x.QueueRef, y.QueueRef, x.AtMicros, y.AtMicros)
	})
	return err
}

func (a *groupQuery) arrived(ctx context.Context) error {
	var key queueStep
	var t trail.ArrivedStep
	var highest int64
	all := fold[queueStep, trail.ArrivedStep]{values: []trail.ArrivedStep{}}
	err := a.byBucket(ctx, messageRows, a.inTopics(), &key, func() {
		t.QueueRef, t.AtMicros, t.To = key.QueueRef, key.step*a.q.StepMicros, highest+1
		all.add(key, &t, func(sum, more *trail.ArrivedStep) {
			sum.From, sum.To, sum.LastStore = min(sum.From, more.From), max(sum.To, more.To), max(sum.LastStore, more.LastStore)
		})
	}, col.QueueOffset.Min(&t.From), col.QueueOffset.Max(&highest), col.Appended.Max(&t.LastStore))
	slices.SortFunc(all.values, func(x, y trail.ArrivedStep) int {
		return compareBuckets(x.QueueRef, y.QueueRef, x.AtMicros, y.AtMicros)
	})
	a.out.Arrived = all.values
	return err
}

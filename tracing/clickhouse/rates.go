package clickhouse

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	maxRateRows = 50_000
	maxEvents   = 1000
)

// Events implements trail.Reader. It returns the newest events first.
func (reader *Reader) Events(ctx context.Context, from, to int64, limit int, without ...string) ([]trail.Event, error) {
	s := reader.sums()
	if limit <= 0 || limit > maxEvents {
		limit = maxEvents
	}
	return list(ctx, s.snapshot, eventRows.between(from, to, expr.Not(col.Kind.In(without...))).first(limit, newestFirst(col.At)), eventFields)
}

// Rates implements trail.Reader. Without a topic or group, it sums over all of them. Otherwise it
// returns one series per topic, group and step. A step of less than a minute reads every row in the range.
func (reader *Reader) Rates(ctx context.Context, from, to, step int64, topic, group string) ([]trail.Rate, error) {
	s := reader.sums()
	return s.rates(ctx, minuteQuery{from: from, to: to, length: cmp.Or(step, minuteMicros), byName: topic != "" || group != "",
		where: func(t, g, _ expr.Text) expr.Bool { return expr.And(t.IsIfSet(topic), g.IsIfSet(group)) }})
}

// rates returns the first maxRateRows results of a query, in order.
func (s sums) rates(ctx context.Context, q minuteQuery) ([]trail.Rate, error) {
	q.from, q.limit = q.from/1e6*1e6, maxRateRows
	sums, err := s.minutes(ctx, q)
	all := make([]trail.Rate, len(sums.keys))
	for i, key := range sums.keys {
		sum := &sums.values[i]
		all[i] = trail.Rate{AtMicros: key.interval * q.length, Topic: key.topic, Group: key.group, Step: key.step, Count: sum.count,
			Bytes: sum.bytes, P50: quantile(sum.durations, 0.5), P99: quantile(sum.durations, 0.99)}
	}
	slices.SortFunc(all, func(a, b trail.Rate) int {
		return cmp.Or(cmp.Compare(a.AtMicros, b.AtMicros), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Step, b.Step))
	})
	return all[:min(len(all), maxRateRows)], err
}

// Flow implements trail.Changes.
func (reader *Reader) Flow(ctx context.Context, q trail.FlowQuery) ([]trail.Rate, error) {
	s := reader.sums()
	where := func(topic, group, step expr.Text) expr.Bool {
		ofGroup := expr.Or(step.Is(trail.StepStore), group.IsIfSet(q.Group))
		if q.Topics == nil {
			return ofGroup
		}
		return expr.And(topic.In(q.Topics...), ofGroup)
	}
	if q.StepMicros < minuteMicros {
		return s.flowFromRows(ctx, &q, where)
	}
	return s.rates(ctx, minuteQuery{from: q.FromMicros, to: q.ToMicros, length: q.StepMicros, where: where})
}

// flowFromRows counts individual rows, for steps that are too short for the rollup.
func (s sums) flowFromRows(ctx context.Context, q *trail.FlowQuery, where func(topic, group, step expr.Text) expr.Bool) (all []trail.Rate, _ error) {
	type flow struct {
		count     uint64
		durations durationSample
	}
	for _, name := range []string{trail.StepStore, trail.StepDeliver, trail.StepAck} {
		var interval int64
		var f flow
		var flows fold[int64, flow]
		source := minuteSources[name]
		rows := source.rows.and(where(col.Topic, source.group, source.step))
		rows.from, rows.to = q.FromMicros, q.ToMicros
		outputs := []expr.Output{rows.table.at.Micros().Over(q.StepMicros).To(&interval), source.count(&f.count)}
		if name == trail.StepStore {
			outputs = append(outputs, sampleOf(source.took, source.timed, &f.durations)...)
		}
		err := s.each(ctx, rows, func() {
			sum := flows.at(interval, zero)
			sum.count += f.count
			sum.durations.add(&f.durations)
		}, outputs...)
		if err != nil {
			return nil, err
		}
		for _, interval := range slices.Sorted(slices.Values(flows.keys)) {
			sum := flows.at(interval, zero)
			all = append(all, trail.Rate{AtMicros: interval * q.StepMicros, Step: name, Count: sum.count, P99: sum.durations.quantile(0.99)})
		}
	}
	return all, nil
}

// quantile estimates a quantile from a histogram whose buckets grow by a factor of 2^(1/4). It
// returns the middle of a bucket, which is within about 9%, or 0 if the histogram is empty.
func quantile(buckets map[uint8]uint64, q float64) float64 {
	var total uint64
	var keys []uint8
	for k, n := range buckets {
		total += n
		keys = append(keys, k)
	}
	if total == 0 {
		return 0
	}
	slices.Sort(keys)
	rank := uint64(math.Ceil(q * float64(total)))
	var seen uint64
	for _, k := range keys {
		seen += buckets[k]
		if seen >= rank {
			return math.Exp2((float64(k) + 0.5) / 4)
		}
	}
	return 0
}

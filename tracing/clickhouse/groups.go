package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Limits on the queries for one consumer group.
const (
	groupWorkSpan   = time.Hour        // period over which consumer activity is summed
	groupSampleSpan = 15 * time.Minute // period for which individual deliveries are read
	groupSampleRows = 20_000           // applies separately to deliveries and settlements
	maxGroupChanges = 2_000
	maxGroupStalls  = 2_000
	maxGroupMembers = 5_000
)

// groupQuery holds the state shared by the queries of one GroupWork call.
type groupQuery struct {
	s   sums
	q   trail.GroupQuery
	end int64 // exclusive end of the range for totals; see untilNow
	// sampleFrom is the start of the period for which individual rows are read. out.SampleMicros is later if there are too many.
	sampleFrom int64
	out        trail.GroupWork
}

// GroupWork implements trail.Groups.
func (reader *Reader) GroupWork(ctx context.Context, q trail.GroupQuery) (trail.GroupWork, error) {
	s := reader.sums()
	q.Topics = q.Topics[:min(len(q.Topics), trail.MaxGroupTopics)]
	if q.StepMicros = max(q.StepMicros, time.Second.Microseconds()); q.StepMicros > trail.CellMicros {
		q.StepMicros = (q.StepMicros + trail.CellMicros - 1) / trail.CellMicros * trail.CellMicros
	}
	a := &groupQuery{s: s, q: q, end: untilNow(ctx, q.ToMicros)}
	a.out.WorkMicros = max(q.FromMicros, q.ToMicros-groupWorkSpan.Microseconds())
	a.out.SampleMicros = max(q.FromMicros, q.ToMicros-groupSampleSpan.Microseconds())
	a.sampleFrom = a.out.SampleMicros
	if len(q.Topics) == 0 {
		return a.out, nil
	}
	s.focusOn(ctx, groupFocus(&q))
	err := a.planBuckets(ctx)
	if err != nil {
		return a.out, err
	}
	err = parallel(ctx, []func(context.Context) error{a.members, a.sample, a.reported, a.taken, a.settled, a.arrived,
		a.changes, a.stalls, a.holes})
	return a.out, err
}

func (a *groupQuery) inTopics() expr.Bool { return col.Topic.In(a.q.Topics...) }

func (a *groupQuery) ofGroup() expr.Bool {
	return expr.And(col.Group.Is(a.q.Group), isFirstPiece, a.inTopics())
}

// newlySettled returns the aggregate that counts settled offsets. When a group switches from pop to pull, its
// commit covers offsets that were already acknowledged individually, so ranges of more than 64 offsets count only
// their new part. Smaller ranges count in full, because individual acks arrive in any order.
func newlySettled(dest *uint64) expr.Output {
	return expr.If(rangeLength.Above(64), col.ToOffset.Minus(col.AgainTo), rangeLength).SumIf(hasKnownStart, dest)
}

func (a *groupQuery) members(ctx context.Context) error {
	var members fold[string, trail.MemberWork]
	var m trail.MemberWork
	var topic string
	err := a.s.each(ctx, deliveryRows.between(a.out.WorkMicros, a.end, a.ofGroup()).fromTotals().streamed(), func() {
		m.Again = 0
		if strings.HasPrefix(topic, trail.RetryPrefix) {
			m.Again = m.Taken
		}
		members.add(m.Client, &m, addDeliveries)
	}, col.Topic.To(&topic), col.Client.To(&m.Client), col.Addr.To(&m.Addr), col.Language.To(&m.Language), col.Version.To(&m.Version),
		col.Protocol.To(&m.Protocol), col.Sent.Min(&m.FirstMicros), col.Sent.Max(&m.LastMicros), expr.CountIf(col.Messages.Above(0), &m.Deliveries),
		col.Messages.Sum(&m.Taken), col.Filtered.Sum(&m.PassedOver))
	if err != nil {
		return err
	}
	var client, outcome string
	var offsets, settlements uint64
	err = a.s.each(ctx, settlementRows.between(a.out.WorkMicros, a.end, a.ofGroup(), col.Client.IsNot("")).fromTotals().streamed(), func() {
		m := members.at(client, func() trail.MemberWork { return trail.MemberWork{Client: client} })
		switch outcome {
		case fate.Acknowledged.Outcome():
			m.Acknowledged += offsets
		case fate.SentBack.Outcome():
			m.SentBack += settlements
		}
	}, col.Client.To(&client), col.Outcome.To(&outcome), newlySettled(&offsets), expr.Count(&settlements))
	all := append([]trail.MemberWork{}, members.values...)
	slices.SortFunc(all, func(a, b trail.MemberWork) int { // those that have received nothing come last
		return cmp.Or(cmp.Compare(min(b.LastMicros, 1), min(a.LastMicros, 1)), cmp.Compare(a.Client, b.Client))
	})
	a.out.Members = all[:min(len(all), maxGroupMembers)]
	return err
}

// addDeliveries adds to a consumer's totals. The consumer is described as it was at its last delivery.
func addDeliveries(sum, more *trail.MemberWork) {
	if more.LastMicros > sum.LastMicros {
		sum.Addr, sum.Language, sum.Version, sum.Protocol, sum.LastMicros = more.Addr, more.Language, more.Version, more.Protocol, more.LastMicros
	}
	sum.FirstMicros = min(sum.FirstMicros, more.FirstMicros)
	sum.Deliveries += more.Deliveries
	sum.Taken += more.Taken
	sum.Again += more.Again
	sum.PassedOver += more.PassedOver
}

// sample reads the newest individual deliveries and settlements.
func (a *groupQuery) sample(ctx context.Context) error {
	newest := func(t *heldTable) scan {
		return t.between(a.sampleFrom, a.q.ToMicros, a.ofGroup()).first(groupSampleRows, newestFirst(t.at))
	}
	deliveries, err := list(ctx, a.s.snapshot, newest(deliveryRows), func(d *trail.Delivery) []expr.Output {
		return []expr.Output{col.Broker.To(&d.Broker), col.Topic.To(&d.Topic), col.QueueID.To(&d.QueueID), col.FromOffset.To(&d.From),
			col.ToOffset.To(&d.To), col.Client.To(&d.Client), col.Protocol.To(&d.Protocol), col.Sent.To(&d.SentMicros), col.Messages.To(&d.Messages)}
	})
	if err != nil {
		return err
	}
	settlements, err := list(ctx, a.s.snapshot, newest(settlementRows), func(s *trail.Settlement) []expr.Output {
		return []expr.Output{col.Broker.To(&s.Broker), col.Topic.To(&s.Topic), col.QueueID.To(&s.QueueID), col.FromOffset.To(&s.From),
			col.ToOffset.To(&s.To), col.Outcome.To(&s.Outcome), col.Client.To(&s.Client), col.At.To(&s.AtMicros)}
	})
	if len(deliveries) == groupSampleRows {
		a.out.SampleMicros = max(a.out.SampleMicros, deliveries[len(deliveries)-1].SentMicros)
	}
	if len(settlements) == groupSampleRows {
		a.out.SampleMicros = max(a.out.SampleMicros, settlements[len(settlements)-1].AtMicros)
	}
	slices.Reverse(deliveries)
	slices.Reverse(settlements)
	a.out.Deliveries, a.out.Settlements = deliveries, settlements
	return err
}

// mayHaveReports returns a hint for the group's stored reports of processing. It checks the rollup, which is much cheaper than the steps.
func (a *groupQuery) mayHaveReports(ctx context.Context) (expr.Bool, error) {
	s := a.s
	v, err := s.view(ctx)
	if err != nil {
		return expr.False, err
	}
	if a.sampleFrom >= v.cut(stepRows) {
		return expr.False, nil
	}
	var reports uint64
	// A restriction would hide the reports that name no topic.
	err = s.unrestricted().queryStored(ctx, scanning(&reports), fmt.Sprintf("SELECT toUInt64(sum(count)) FROM %s WHERE %s AND minute BETWEEN %d AND %d", minutesTable,
		expr.And(col.Step.Is(trail.StepProcess), col.Group.Is(a.q.Group)).SQL, max(a.sampleFrom/1e6-60, 0), min(a.q.ToMicros, expr.LastMicros)/1e6))
	return expr.Holds(reports > 0), err
}

// reported summarizes the processing reported in client traces.
func (a *groupQuery) reported(ctx context.Context) error {
	s := a.s
	hint, err := a.mayHaveReports(ctx)
	if err != nil {
		return err
	}
	type work struct {
		failed    uint64
		durations durationSample
	}
	var client [2]string // its ID and its address
	var w work
	var all fold[[2]string, work]
	reports := stepRows.between(a.sampleFrom, a.q.ToMicros, col.Name.Is(trail.StepProcess), col.Group.Is(a.q.Group), col.Duration.AtLeast(0))
	err = s.each(ctx, reports.narrowed(hint).streamed(), func() {
		sum := all.at(client, zero)
		sum.failed += w.failed
		sum.durations.add(&w.durations)
	}, append(sampleOf(col.Duration, expr.True, &w.durations), col.Client.To(&client[0]), col.Addr.To(&client[1]),
		expr.CountIf(col.Status.Is("Error"), &w.failed))...)
	clients := slices.SortedFunc(slices.Values(all.keys), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
	for _, client := range clients[:min(len(clients), maxGroupMembers)] {
		sum := all.at(client, zero)
		a.out.Reported = append(a.out.Reported, trail.ReportedWork{Client: client[0], Addr: client[1], Messages: uint64(sum.durations.of),
			Failed: sum.failed, P50: sum.durations.quantile(0.5), P99: sum.durations.quantile(0.99)})
	}
	return err
}

func (a *groupQuery) changes(ctx context.Context) error {
	rebalances := eventRows.between(a.q.FromMicros, a.q.ToMicros, col.Kind.Is("rebalance"), col.Group.Is(a.q.Group))
	all, err := a.s.newestEvents(ctx, rebalances, maxGroupChanges)
	slices.Reverse(all)
	a.out.Changes = all
	return err
}

func (a *groupQuery) stalls(ctx context.Context) error {
	all, err := a.s.newestEvents(ctx, eventRows.between(a.sampleFrom, a.q.ToMicros, col.Kind.Is(trail.KindStall)), maxGroupStalls)
	for i := range slices.Backward(all) {
		if s, ok := trail.StallOf(&all[i]); ok {
			a.out.Stalls = append(a.out.Stalls, s)
		}
	}
	return err
}

func (a *groupQuery) holes(ctx context.Context) (err error) {
	a.out.Holes, err = a.s.lastHoles(ctx, a.q.FromMicros, a.q.ToMicros, a.q.Topics...)
	return err
}

// HottestKey implements trail.Groups. The server's topK uses bounded memory but overestimates when there are many keys. Its winner and that
// of the rows in memory are therefore counted again exactly.
func (reader *Reader) HottestKey(ctx context.Context, q trail.QueueRef, from, to int64) (key string, share float64, err error) {
	s := reader.sums()
	inQueue := messageRows.between(from, to, col.Topic.Is(q.Topic), col.Broker.Is(q.Broker), col.QueueID.Is(int64(q.QueueID)))
	var keys []string
	var messages, most int64
	var candidates [2]string // the first result's key, and the most frequent one of all results
	votes := map[string]int64{}
	err = s.each(ctx, inQueue, func() {
		for _, k := range keys {
			candidates[0] = cmp.Or(candidates[0], k)
			votes[k]++
			if votes[k] > most {
				candidates[1], most = k, votes[k]
			}
		}
	}, col.Keys.To(&keys).As("topKArray(1)($1)"))
	if err != nil || most == 0 {
		return "", 0, err
	}
	var counts, sums [2]int64
	var total int64
	err = s.each(ctx, inQueue, func() { sums, total = [2]int64{sums[0] + counts[0], sums[1] + counts[1]}, total+messages },
		expr.CountIf(col.Keys.Has(candidates[0]), &counts[0]), expr.CountIf(col.Keys.Has(candidates[1]), &counts[1]), expr.Count(&messages))
	winner := 0
	if sums[1] > sums[0] {
		winner = 1
	}
	return candidates[winner], float64(sums[winner]) / float64(max(total, 1)), err
}

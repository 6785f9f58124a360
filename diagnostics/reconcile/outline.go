package reconcile

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A Stage is a consumer group's progress with a message. Unlike a Row, it needs no delivery records.
type Stage string

// Stages.
const (
	StageCommitted     Stage = "committed" // the group's offset has passed it
	StageRetried       Stage = "retried"   // it has failed at least once, and is not a dead letter
	StageDead          Stage = "dead"
	StageJumped        Stage = "jumped"      // a reset or the group's first offset passed it; it may have been consumed before
	StageDeleted       Stage = "deleted"     // retention deleted it before the offset had passed it
	StageDiscarded     Stage = "discarded"   // its broker group was removed by force before the offset had passed it
	StageUncommitted   Stage = "uncommitted" // consumers have read past it, but the offset has not passed it
	StageWaiting       Stage = "waiting"
	StageNotSubscribed Stage = Stage(fate.NotSubscribed)
	StageUnknown       Stage = "unknown"
)

var stages = []Stage{StageCommitted, StageRetried, StageDead, StageJumped, StageDeleted, StageDiscarded, StageUncommitted, StageWaiting,
	StageNotSubscribed, StageUnknown}

// An Outline divides the messages of a period by store time and stage.
type Outline struct {
	Topic      string             `json:"topic"`      // topic name
	Group      string             `json:"group"`      // consumer group name
	FromMicros int64              `json:"fromMicros"` // start of the period, in Unix microseconds
	ToMicros   int64              `json:"toMicros"`   // end of the period, exclusive, in Unix microseconds
	StepMicros int64              `json:"stepMicros"` // length of an interval, in microseconds
	Stored     int64              `json:"stored"`     // number of messages, including those that the trail lacks
	Parts      []StageCount       `json:"parts"`      // the messages that the trail has, oldest first
	Gaps       []verdict.Evidence `json:"gaps"`       // gaps in the evidence since the start of the period, as text
}

// A StageCount counts the messages of one interval that are at the same stage.
type StageCount struct {
	FromMicros int64 `json:"fromMicros"` // start of the interval in which they were stored, in Unix microseconds
	// committed (the group's offset has passed them), retried, dead, jumped (a reset or the group's first offset passed
	// them), deleted (before the offset had passed them), discarded (with their broker group), uncommitted (consumers have read past them), waiting, not-subscribed or unknown
	Stage    Stage `json:"stage"`
	Messages int64 `json:"messages"` // number of messages
}

// A bar holds the messages that one broker group stored in one interval.
type bar struct {
	positions trail.Range
	counts    map[Stage]int64
}

// Sketch returns an outline from the trail's totals and the group's offsets, with a fixed number of queries. stepMicros
// must be a multiple of trail.CellMicros.
func Sketch(ctx context.Context, source trail.Ledger, q Query, stepMicros int64) (*Outline, error) {
	r, err := begin(ctx, source, q, stepMicros)
	if err != nil {
		return nil, err
	}
	bars, bounds := barsOf(r.recorded, stepMicros)
	var skipped map[queueKey]trail.Offsets
	var failed []trail.FailedCount
	running, queries := errgroup.WithContext(ctx)
	running.Go(func() (err error) { skipped, err = r.findSkipped(queries); return err })
	running.Go(func() (err error) { failed, err = source.CountFailed(queries, r.widened(), bounds); return err })
	if err := running.Wait(); err != nil {
		return nil, err
	}
	if err := r.recoverOffsets(ctx); err != nil {
		return nil, err
	}
	listed := slices.ContainsFunc(q.Group.Queues, func(k inspect.GroupQueue) bool { return k.Topic == q.Topic })
	for _, t := range r.recorded {
		counts := bars[t.FirstMicros/stepMicros][t.Broker].counts
		// A group's state omits the queues that are drained and no longer readable.
		if queue := r.queue(t.Broker, q.Topic, t.QueueID); t.Whole && (queue.End > 0 || !listed || queue.removal != nil) {
			queue.countStages(t.Range, skipped[queueKey{t.Broker, q.Topic, t.QueueID}], counts)
		} else {
			counts[StageUnknown] += min(t.Messages, t.To-t.From)
		}
	}
	h := r.Header()
	o := &Outline{Topic: h.Topic, Group: h.Group, FromMicros: h.FromMicros, ToMicros: h.ToMicros, StepMicros: stepMicros,
		Stored: h.Stored, Gaps: h.Gaps}
	for _, interval := range slices.Sorted(maps.Keys(bars)) {
		for _, f := range failed {
			if b := bars[interval][f.Broker]; b != nil && b.positions.From <= f.Bound && f.Bound < b.positions.To {
				b.moveFailed(f)
			}
		}
		for _, stage := range stages {
			part := StageCount{FromMicros: interval * stepMicros, Stage: stage}
			for _, b := range bars[interval] {
				part.Messages += b.counts[stage]
			}
			if part.Messages > 0 {
				o.Parts = append(o.Parts, part)
			}
		}
	}
	return o, nil
}

// recoverOffsets sets the committed offsets in the removed broker groups from the trail's totals.
func (r *Reconciliation) recoverOffsets(ctx context.Context) error {
	if !slices.ContainsFunc(r.spans, func(s trail.Span) bool { return r.coverage.Removals.Of(s.Broker) != nil }) {
		return nil
	}
	since := (r.period.FromMicros - clockSlack) / trail.CellMicros * trail.CellMicros
	return r.source.Cells(ctx, r.untilNow(r.period.Topic, since), nil, activityStep, func(c *trail.Cell) error {
		if q := r.queue(c.Broker, r.period.Topic, c.QueueID); q.removal != nil && fate.KindOf(c.Outcome).Advances() {
			q.Committed = max(q.Committed, c.To)
		}
		return nil
	})
}

// barsOf returns empty bars by interval number and broker group, and the bounds of their log positions.
func barsOf(tallies []trail.Tally, step int64) (bars map[int64]map[string]*bar, bounds []int64) {
	byInterval, bars := map[int64][]trail.Tally{}, map[int64]map[string]*bar{}
	for _, t := range tallies {
		byInterval[t.FirstMicros/step] = append(byInterval[t.FirstMicros/step], t)
	}
	for interval, tallies := range byInterval {
		bars[interval] = map[string]*bar{}
		for broker, positions := range positionsOf(tallies) {
			bars[interval][broker], bounds = &bar{positions, map[Stage]int64{}}, append(bounds, positions.From, positions.To)
		}
	}
	return bars, bounds
}

// findSkipped returns the offsets that the group was moved past, unless it has moved back since.
func (r *Reconciliation) findSkipped(ctx context.Context) (map[queueKey]trail.Offsets, error) {
	moves, err := r.source.Moves(ctx, trail.LedgerQuery{Topic: r.period.Topic, Group: r.period.Group,
		FromMicros: r.widened().FromMicros, ToMicros: r.coverage.ToMicros + clockSlack})
	if len(moves) == trail.HistoryRows {
		r.coverage.Add(trail.Gap{Code: trail.GapTruncated, Source: trail.SourceLog})
	}
	all := map[queueKey]trail.Offsets{}
	for _, m := range moves {
		key := queueKey{m.Broker, r.period.Topic, m.QueueID}
		skipped := all[key]
		if m.From < m.To {
			skipped.Add(max(m.From, 0), m.To)
		} else {
			skipped, _ = skipped.Split(0, m.To)
		}
		all[key] = skipped
	}
	return all, err
}

// countStages adds a range of offsets to counts.
func (q *queue) countStages(r trail.Range, skipped trail.Offsets, counts map[Stage]int64) {
	add := func(ranges trail.Offsets, passed Stage) {
		for _, part := range ranges {
			for at := part.From; at < part.To; {
				next := min(part.To, q.nextLimit(at))
				counts[q.stageOf(at, passed)] += next - at
				at = next
			}
		}
	}
	in, out := skipped.Split(r.From, r.To)
	add(in, StageJumped)
	add(out, StageCommitted)
}

// stageOf returns the stage of an offset. passed applies if the group's offset is beyond it.
func (q *queue) stageOf(offset int64, passed Stage) Stage {
	switch {
	case q.Broadcasts || len(q.state) > 0:
		return StageUnknown
	case q.removal != nil && q.deletedUnread(offset, &mark{}) == 0:
		return q.stageAfterRemoval(offset, passed)
	case q.Unrelated:
		return StageNotSubscribed
	case offset < q.Min && (offset >= q.Committed || q.deletedUnread(offset, &mark{}) > 0):
		return StageDeleted
	case offset < q.Committed:
		return passed
	case offset < q.Next:
		return StageUncommitted
	}
	return StageWaiting
}

func (q *queue) stageAfterRemoval(offset int64, passed Stage) Stage {
	switch {
	case offset < q.Committed:
		return passed
	case q.removal.AtMicros == 0 || len(q.log) > 0 || q.LastTags != "": // an outline does not read the tags
		return StageUnknown
	case q.removal.Orderly():
		return StageJumped
	}
	return StageDiscarded
}

// moveFailed moves failed messages to their own stage. Their offsets are not known, so it takes them from the stages that a
// failed message is most likely to be in.
func (b *bar) moveFailed(f trail.FailedCount) {
	to := StageRetried
	if f.Dead {
		to = StageDead
	}
	for _, from := range []Stage{StageCommitted, StageUncommitted, StageJumped, StageDeleted, StageDiscarded, StageWaiting, StageUnknown} {
		n := min(f.Messages, b.counts[from])
		b.counts[from], b.counts[to], f.Messages = b.counts[from]-n, b.counts[to]+n, f.Messages-n
	}
}

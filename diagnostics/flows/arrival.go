package flows

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An Arrival is the result of searching for one key in a link's later step.
type Arrival int

// Values of Arrival.
const (
	Arrived     Arrival = iota // it has, it took an alternative, or the link does not apply to it
	NotArrived                 // it has not
	MayBeUnseen                // it was not found, but the trail has a gap, unindexed messages or the key with another prefix
)

// ArrivalOf checks one message of a link's earlier step. value is the key or business ID that matters if the message has several.
func ArrivalOf(ctx context.Context, source Source, l *Link, m *trail.Message, value string, nowMicros int64) (Arrival, error) {
	// Read the coverage first. Rows that are shipped after the search must not count as evidence for it.
	coverage := source.Coverage(ctx, m.AppendedMicros, nowMicros)
	absent, err := absentValues(ctx, source, l, m, value)
	if err != nil || len(absent) == 0 {
		return Arrived, err
	}
	// The link describes the present, and an old message may be from before the step was deployed.
	existed, f := false, l.FollowUp()
	from, to := m.AppendedMicros-followup.Lead.Microseconds(), m.AppendedMicros+WatchedTime.Microseconds()
	err = source.StepShapes(ctx, from, to, []string{l.To.Topic}, func(shape *trail.StepShape) { existed = existed || l.To.Has(&shape.Message) })
	if err != nil || !existed {
		return Arrived, err
	}
	inDoubt, err := MayHaveChangedForm(ctx, source, l.From, f, m.AppendedMicros, absent)
	if err != nil || slices.Contains(inDoubt, true) {
		return MayBeUnseen, err
	}
	u, err := CountUnindexed(ctx, source, l.From, &f, Period{m.AppendedMicros, math.MaxInt64}, 1)
	wait := followup.Wait{NowMicros: nowMicros, Gaps: followup.GapsIn(&coverage), AcceptsLate: true}
	u.AddTo(&wait.Gaps)
	if wait.StateOf(m.AppendedMicros) == followup.Unknown {
		return MayBeUnseen, err
	}
	return NotArrived, err
}

// absentValues returns the values of a message that have no follow-up, if they include value or are all that the link follows.
func absentValues(ctx context.Context, source Source, l *Link, m *trail.Message, value string) (absent []Absent, err error) {
	hasher := source.IDHasher()
	if l.byID() && hasher == nil {
		return nil, nil
	}
	isValue := func(v followup.Value) bool {
		if l.byID() {
			return v.Hash == hasher.Hash(value)
		}
		return !l.Mixed && v.Key == value
	}
	join := l.join(Period{m.AppendedMicros, m.AppendedMicros + time.Millisecond.Microseconds()})
	join.SkipsArrived = false // a millisecond has too few messages for that to pay
	err = join.Run(ctx, source, func(c *followup.Case) error {
		if c.ID == m.ID && (len(c.Missing) == c.Expected || slices.ContainsFunc(c.Missing, isValue)) {
			absent = append(absent, AbsentOf(c)...)
		}
		return nil
	})
	return absent, err
}

// IsReliableWithAlternatives reports whether nearly every key takes a link or one of its alternatives.
func (l *WatchedLink) IsReliableWithAlternatives(all []WatchedLink) bool {
	share := l.Share
	for _, other := range all {
		if other.Link.From == l.Link.From && slices.Contains(l.Link.Alternatives, other.Link.To) {
			share += max(other.Share, 0)
		}
	}
	return l.Reliable || share >= reliable
}

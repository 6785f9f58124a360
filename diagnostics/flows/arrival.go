package flows

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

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
	from, to := m.AppendedMicros-trail.FollowUpLead.Microseconds(), m.AppendedMicros+WatchedTime.Microseconds()
	err = source.StepShapes(ctx, from, to, []string{l.To.Topic}, func(shape *trail.StepShape) { existed = existed || l.To.Has(&shape.Message) })
	if err != nil || !existed {
		return Arrived, err
	}
	inDoubt, err := MayHaveChangedForm(ctx, source, l.From, f, m.AppendedMicros, absent)
	if err != nil || slices.Contains(inDoubt, true) {
		return MayBeUnseen, err
	}
	u, err := CountUnindexed(ctx, source, l.From, &f, Period{m.AppendedMicros, math.MaxInt64}, 1)
	periods := withoutGaps([]Period{{m.AppendedMicros, nowMicros}}, &coverage)
	if m.AppendedMicros <= u.UntilMicros || watchedUntil(periods, m.AppendedMicros) < nowMicros-trail.UsualLag.Microseconds() {
		return MayBeUnseen, err
	}
	return NotArrived, err
}

// absentValues returns the values of a message that have no follow-up, if they include value or are all that the link follows.
func absentValues(ctx context.Context, source Source, l *Link, m *trail.Message, value string) (absent []Absent, err error) {
	q := trail.UnfollowedQuery{Step: l.From, FollowUp: l.FollowUp(), FromMicros: m.AppendedMicros, ToMicros: m.AppendedMicros + time.Millisecond.Microseconds()}
	hasher, expected := source.IDHasher(), 0
	isValue := func(left *trail.Message) bool { return !l.Mixed && slices.Contains(left.Keys, value) }
	switch {
	case l.byID() && hasher == nil:
		return nil, nil
	case l.byID():
		values := q.Expected(m, hasher)
		expected, q.Hashes = len(values), map[int64]bool{hasher.Hash(value): true}
		for _, v := range values {
			q.Hashes[v.Hash] = true
		}
		isValue = func(left *trail.Message) bool {
			return slices.Contains(left.Keys, value) || slices.Contains(left.IDs.Hashes, hasher.Hash(value))
		}
	case l.ByTrace:
		expected, q.Keys = 1, []string{m.TraceIn}
	default:
		q.Keys = slices.DeleteFunc(slices.Clone(m.Keys), func(key string) bool { return !strings.HasPrefix(key, l.KeyPrefix) })
		if expected = len(q.Keys); expected == 0 {
			return nil, nil
		}
	}
	err = source.Unfollowed(ctx, q, func(left *trail.Message) error {
		isWhollyLeft := len(left.Keys)+len(left.IDs.Hashes) == expected
		if left.ID != m.ID || !isValue(left) && !isWhollyLeft {
			return nil
		}
		for _, key := range left.Keys {
			absent = append(absent, Absent{Key: key, StoredMicros: m.AppendedMicros})
		}
		for _, hash := range left.IDs.Hashes {
			absent = append(absent, Absent{Hash: hash, StoredMicros: m.AppendedMicros})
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

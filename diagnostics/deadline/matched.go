package deadline

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Matched checks that each key or business ID of the messages of q appeared in a later step, from q.WithinMicros before the message
// was stored until as long after it. A scheduled or transactional follow-up counts from its delivery. Messages without such a value
// are left out.
func Matched(ctx context.Context, t Trail, q Query, f followup.Expectation) (Result, error) {
	if f.ByID() && t.IDHasher() == nil {
		return Result{Unknown: NoIDs}, nil
	}
	// Read the coverage first. Rows that are shipped after the join must not count as evidence for it.
	searched := flows.Period{FromMicros: q.FromMicros - 2*q.WithinMicros, ToMicros: q.ToMicros + 1}
	if !complete(t.Coverage(ctx, searched.FromMicros, q.ToMicros), q.ToMicros) {
		return Result{Unknown: Gap}, nil
	}
	var m matches
	var err error
	if f.ByID() {
		m, err = matchIDs(ctx, t, &q, f, searched)
	} else {
		m, err = match(ctx, t, &q, f, 0)
	}
	hasNeverMatched := errors.Is(err, followup.ErrNeverFollowed)
	if hasNeverMatched {
		err = nil
	}
	switch total, missed := m.Sum(); {
	case m.uncertain > missed: // a few uncertain messages must not silence an alert about many certain ones
		m.Unknown = Unindexed
	case hasNeverMatched:
		m.Unknown = NoMatch
	case total == 0 && m.valueless > 0 && len(f.Fields) > 0:
		m.Unknown = NoIDs
	case total == 0 && m.valueless > 0:
		m.Unknown = NoKeys
	}
	return m.Result, err
}

// matches is a Result with the numbers of the messages that it leaves out.
type matches struct {
	Result
	valueless uint64 // they have no value to follow
	uncertain uint64 // their follow-up may be a message whose business IDs are not indexed
}

// match counts the messages of q. Those that were stored until fieldlessMicros may have a follow-up that lacks the field.
func match(ctx context.Context, t Trail, q *Query, f followup.Expectation, fieldlessMicros int64) (m matches, err error) {
	join := followup.Join{Step: q.FlowStep, Expectation: f, WithinMicros: q.WithinMicros}
	join.FromMicros, join.ToMicros = q.stored()
	wait := followup.Wait{NowMicros: q.ToMicros}
	wait.UsualMicros = q.WithinMicros + 1 // the moment of the deadline is still in time
	err = join.Run(ctx, t, func(c *followup.Case) error {
		wait.Gaps = c.Unindexed
		switch {
		case c.Expected == 0:
			m.valueless++
		case len(c.Missing) == 0:
			m.count(q, c.StoredMicros, nil)
		case c.StoredMicros > fieldlessMicros && wait.StateOf(c.StoredMicros) == followup.Overdue:
			m.count(q, c.StoredMicros, func() *trail.Message { return c.Message(q.Topic) })
		default:
			m.uncertain++
		}
		return nil
	})
	return m, err
}

// matchIDs is match for business IDs. It finds the messages whose follow-up may lack the field, and returns
// followup.ErrNeverFollowed if the later step has messages, but none has ever matched.
func matchIDs(ctx context.Context, t Trail, q *Query, f followup.Expectation, searched flows.Period) (m matches, err error) {
	f, hasLater, err := flows.WithIndexedNames(ctx, t, q.FlowStep, f, searched)
	if err != nil {
		return m, err
	}
	m, err = match(ctx, t, q, f, 0)
	total, missed := m.Sum()
	if err != nil || missed == 0 || !hasLater {
		return m, err
	}
	named := f
	if missed == total || len(f.NextFields) == 0 {
		matched, err := flows.WithMatchedFields(ctx, t, q.FlowStep, f, searched)
		if err != nil && (missed == total || !errors.Is(err, followup.ErrNeverFollowed)) { // the sample can miss a few matches
			return m, err
		}
		if len(f.NextFields) == 0 {
			named = matched
		}
	}
	u, err := flows.CountUnindexed(ctx, t, q.FlowStep, &named, searched, int(missed))
	if err != nil || u.FieldlessUntil() == 0 {
		return m, err
	}
	return match(ctx, t, q, f, u.FieldlessUntil())
}

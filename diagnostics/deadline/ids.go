package deadline

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

// unmatchedIDs is t.Unmatched for a query by business IDs. It leaves out the messages whose follow-up may lack the field, and returns
// trail.ErrNeverFollowed if the other topic has messages, but none has ever matched.
func unmatchedIDs(ctx context.Context, t trail.Deadlines, q trail.DeadlineQuery, otherTopic string) (m trail.Misses, err error) {
	if t.IDHasher() == nil {
		return m, trail.ErrNoIDIndex
	}
	from := trail.FlowStep{Topic: q.Topic}
	if len(q.Tags) == 1 {
		from.Tag = q.Tags[0]
	}
	p := flows.Period{FromMicros: q.FromMicros - 2*q.WithinMicros, ToMicros: q.ToMicros + 1}
	f, hasLater, err := flows.WithIndexedNames(ctx, t, from, q.FollowUp(otherTopic), p)
	if err != nil {
		return m, err
	}
	q.Fields, q.OtherFields = f.Fields, f.NextFields
	m, err = t.Unmatched(ctx, q, otherTopic)
	total, missed := m.Sum()
	if err != nil || missed == 0 || !hasLater {
		return m, err
	}
	if missed == total || len(f.NextFields) == 0 {
		matched, err := flows.WithMatchedFields(ctx, t, from, f, p)
		if err != nil && (missed == total || !errors.Is(err, trail.ErrNeverFollowed)) { // the sample can miss a few matches
			return m, err
		}
		if len(f.NextFields) == 0 {
			f = matched
		}
	}
	u, err := flows.CountUnindexed(ctx, t, from, &f, p, int(missed))
	if q.UncertainUntilMicros = u.FieldlessUntil(); err != nil || q.UncertainUntilMicros == 0 {
		return m, err
	}
	return t.Unmatched(ctx, q, otherTopic)
}

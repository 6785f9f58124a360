package replay

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

// FollowsIDs reports whether the selection follows a flow by business IDs.
func (s *Selection) FollowsIDs() bool { return s.IDField+s.NextIDField != "" }

// followUp returns where the keys of a selection of unfollowed messages must appear.
func (s *Selection) followUp() trail.FollowUp {
	f := trail.FollowUp{KeyPrefix: s.KeyPrefix, ByTrace: s.ByTrace, Fields: trail.ParseFields(s.IDField), NextFields: trail.ParseFields(s.NextIDField)}
	f.Changes, _ = trail.ParsePrefixChanges(s.PrefixChanges) // the plan has checked them
	for _, step := range s.Next {
		f.In = append(f.In, trail.ParseFlowStep(step))
	}
	return f
}

// unfollowedByID returns the IDs of the messages of which no business ID has reached the next step. It leaves out the messages that
// are not indexed, and those whose follow-up may not be. complete is false if there may be any.
func (s *Sources) unfollowedByID(ctx context.Context, sel *Selection, f trail.FollowUp) (ids []string, complete bool, err error) {
	if s.Trail.IDHasher() == nil {
		return nil, false, invalid("this node does not index business IDs, so it cannot tell which of them have reached the next step")
	}
	q := trail.UnfollowedQuery{Step: trail.FlowStep{Topic: sel.Topic, Tag: sel.Tag}, FollowUp: f, Wholly: true,
		FromMicros: sel.FromMicros, ToMicros: sel.ToMicros}
	since := flows.Period{FromMicros: sel.FromMicros, ToMicros: cmp.Or(f.UntilMicros, math.MaxInt64)}
	withLead := flows.Period{FromMicros: sel.FromMicros - trail.FollowUpLead.Microseconds(), ToMicros: math.MaxInt64}
	if q.FollowUp, _, err = flows.WithIndexedNames(ctx, s.Trail, q.Step, q.FollowUp, withLead); err != nil {
		return nil, false, selectionError(sel, err)
	}
	var absent absences
	storedMicros := map[string]int64{}
	err = s.Trail.Unfollowed(ctx, q, func(m *trail.Message) error {
		if first, known := storedMicros[m.ID]; !known || m.AppendedMicros < first {
			storedMicros[m.ID] = m.AppendedMicros
		}
		absent.add(m, f.KeyPrefix)
		if len(storedMicros) > MaxMessages {
			return errTooMany
		}
		return nil
	})
	if err == nil && len(q.NextFields) == 0 && len(storedMicros) > 0 {
		q.FollowUp, err = flows.WithMatchedFields(ctx, s.Trail, q.Step, q.FollowUp, flows.Period{FromMicros: sel.FromMicros, ToMicros: time.Now().UnixMicro()})
	}
	if err != nil {
		return nil, false, selectionError(sel, err)
	}
	// Look for unindexed messages last, so that none of those that the search has seen is missed.
	found := len(storedMicros)
	u, err := flows.CountUnindexed(ctx, s.Trail, q.Step, &q.FollowUp, since, found)
	maps.DeleteFunc(storedMicros, func(_ string, at int64) bool { return at <= u.UntilMicros })
	if err == nil && found > 0 && len(storedMicros) == 0 {
		err = invalid("some messages of %s have business IDs that are not indexed, or lack the usual field, so IDs that seem to have stopped may have arrived: "+
			"check them with contrail message grep, and replay their messages by ID", some(sel.Next))
	}
	if err != nil {
		return nil, false, err
	}
	inDoubt, err := absent.inDoubt(ctx, s.Trail, sel, q.FollowUp)
	maps.DeleteFunc(storedMicros, func(id string, _ int64) bool { return inDoubt[id] })
	return slices.Sorted(maps.Keys(storedMicros)), u.Earlier+u.Later == 0 && len(inDoubt) == 0, err
}

// selectionError explains the errors of a query that the user can correct.
func selectionError(sel *Selection, err error) error {
	switch {
	case errors.Is(err, trail.ErrNeverFollowed):
		return invalid("no key of %s has reached %s since an hour before the time range, so every message would be replayed: "+
			"check the names, or start the range at a time when the step worked", sel.Topic, some(sel.Next))
	case errors.Is(err, trail.ErrTooLarge):
		return invalid("the selection is too large: %v", err)
	}
	return err
}

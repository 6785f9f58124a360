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
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// FollowsIDs reports whether the selection follows a flow by business IDs.
func (s *Selection) FollowsIDs() bool { return s.IDField+s.NextIDField != "" }

// followUp returns where the keys of a selection of unfollowed messages must appear.
func (s *Selection) followUp() followup.Expectation {
	f := followup.Expectation{KeyPrefix: s.KeyPrefix, ByTrace: s.ByTrace, Fields: followup.ParseFields(s.IDField), NextFields: followup.ParseFields(s.NextIDField)}
	f.Changes, _ = trail.ParsePrefixChanges(s.PrefixChanges) // the plan has checked them
	for _, step := range s.Next {
		f.In = append(f.In, trail.ParseFlowStep(step))
	}
	return f
}

// checkPrefixChanges returns an error unless a selection's changes of prefix can apply.
func (s *Selection) checkPrefixChanges() error {
	changes, err := trail.ParsePrefixChanges(s.PrefixChanges)
	switch {
	case s.PrefixChanges == "":
	case err != nil:
		return invalid("%v", err)
	case s.By != SelectUnfollowed || s.ByTrace || len(s.PrefixChanges) > maxReasonBytes:
		return invalid("prefix changes apply only when selecting unfollowed messages without a trace, and may have up to %d bytes", maxReasonBytes)
	case changes.HasShifts() && !s.FollowsIDs():
		return invalid("a prefix change that starts with ~ applies only to business IDs, so name their fields")
	}
	return nil
}

// stoppedSet holds the messages of which no value has reached the next step, by ID. A producer can use one ID for several messages.
type stoppedSet map[string][]*followup.Case

func (all stoppedSet) ids() []string { return slices.Sorted(maps.Keys(all)) }

// has reports whether a stored copy is one of the messages, or a retry or a dead letter with the ID and the keys of one.
func (all stoppedSet) has(m *trail.Message) bool {
	return slices.ContainsFunc(all[m.ID], func(c *followup.Case) bool {
		if m.Owner() != "" {
			return slices.Equal(c.Keys, m.Keys)
		}
		return c.Broker == m.Broker && c.Position == m.Position
	})
}

// unfollowed returns the messages of which no value had reached the next step by a time, or by now if that is 0. It checks only some
// IDs, unless among is nil. It leaves out the messages that are not indexed, and those whose follow-up may not be or may have another
// prefix. complete is false if there may be any.
func (s *Sources) unfollowed(ctx context.Context, sel *Selection, untilMicros int64, among []string) (_ stoppedSet, complete bool, err error) {
	join := &followup.Join{Step: trail.FlowStep{Topic: sel.Topic, Tag: sel.Tag}, Expectation: sel.followUp(),
		FromMicros: sel.FromMicros, ToMicros: sel.ToMicros, AcceptsUndelivered: true, SkipsArrived: true}
	join.UntilMicros = untilMicros
	if join.ByID() {
		if s.Trail.IDHasher() == nil {
			return nil, false, invalid("this node does not index business IDs, so it cannot tell which of them have reached the next step")
		}
		withLead := flows.Period{FromMicros: sel.FromMicros - followup.Lead.Microseconds(), ToMicros: math.MaxInt64}
		if join.Expectation, _, err = flows.WithIndexedNames(ctx, s.Trail, join.Step, join.Expectation, withLead); err != nil {
			return nil, false, err
		}
	}
	stopped, err := s.whollyMissing(ctx, join)
	if err != nil {
		return nil, false, err
	}
	sorted := slices.Sorted(slices.Values(among))
	isOther := func(c *followup.Case) bool {
		_, isAmong := slices.BinarySearch(sorted, c.ID)
		return among != nil && !isAmong
	}
	if !join.ByID() { // for business IDs, the number of all stopped ones shows whether unindexed messages can explain them
		stopped = slices.DeleteFunc(stopped, isOther)
	}
	doubted, complete, err := s.mayHaveArrived(ctx, sel, join, stopped)
	if err != nil {
		return nil, false, err
	}
	certain := stoppedSet{}
	for _, c := range stopped {
		if !doubted[c.ID] && !isOther(c) {
			certain[c.ID] = append(certain[c.ID], c)
		}
	}
	return certain, complete, nil
}

// whollyMissing returns the messages of which no value has a follow-up. Replaying one that has could repeat its effect.
func (s *Sources) whollyMissing(ctx context.Context, join *followup.Join) (stopped []*followup.Case, err error) {
	hasWorked := false
	err = join.Run(ctx, s.Trail, func(c *followup.Case) error {
		hasWorked = hasWorked || join.IsFollowed(c)
		if c.IsWhollyMissing() {
			stopped = append(stopped, c)
		}
		if len(stopped) > MaxMessages {
			return errTooMany
		}
		return nil
	})
	if err == nil && !hasWorked {
		err = join.RequireFollowed(ctx, s.Trail, time.Now().UnixMicro())
	}
	return stopped, err
}

// mayHaveArrived returns the IDs of the stopped messages whose follow-up may be unindexed, or may have a prefix that the selection does
// not list. complete is false if there are any, or if some messages of either step are not indexed.
func (s *Sources) mayHaveArrived(ctx context.Context, sel *Selection, join *followup.Join, stopped []*followup.Case) (doubted map[string]bool, complete bool, err error) {
	f, now := join.Expectation, time.Now().UnixMicro()
	if f.ByID() && len(f.NextFields) == 0 && len(stopped) > 0 {
		if f, err = flows.WithMatchedFields(ctx, s.Trail, join.Step, f, flows.Period{FromMicros: sel.FromMicros, ToMicros: now}); err != nil {
			return nil, false, err
		}
	}
	// Look for unindexed messages after the join, so that none of those that it has seen is missed.
	since := flows.Period{FromMicros: sel.FromMicros, ToMicros: cmp.Or(f.UntilMicros, math.MaxInt64)}
	u, err := flows.CountUnindexed(ctx, s.Trail, join.Step, &f, since, len(stopped))
	if err != nil {
		return nil, false, err
	}
	wait := followup.Wait{NowMicros: now, AcceptsLate: true}
	u.AddTo(&wait.Gaps)
	doubted = map[string]bool{}
	var absent []flows.Absent
	var owners []string // the ID of each absent value's message
	for _, c := range stopped {
		if wait.StateOf(c.StoredMicros) == followup.Unknown {
			doubted[c.ID] = true
			continue
		}
		absent = append(absent, flows.AbsentOf(c)...)
		owners = append(owners, slices.Repeat([]string{c.ID}, len(c.Missing))...)
	}
	if len(stopped) > 0 && len(absent) == 0 {
		return nil, false, invalid("some messages of %s have business IDs that are not indexed, or lack the usual field, so IDs that seem to have stopped may have arrived: "+
			"check them with contrail message grep, and replay their messages by ID", some(sel.Next))
	}
	mayHaveChanged, err := flows.MayHaveChangedForm(ctx, s.Trail, join.Step, f, sel.FromMicros, absent)
	for i, isInDoubt := range mayHaveChanged {
		if isInDoubt {
			doubted[owners[i]] = true
		}
	}
	return doubted, u.Earlier+u.Later == 0 && len(doubted) == 0, err
}

// selectionError explains the errors of a query that the user can correct.
func selectionError(sel *Selection, err error) error {
	switch {
	case errors.Is(err, followup.ErrNeverFollowed):
		return invalid("no key of %s has reached %s since an hour before the time range, so every message would be replayed: "+
			"check the names, or start the range at a time when the step worked", sel.Topic, some(sel.Next))
	case errors.Is(err, trail.ErrTooLarge):
		return invalid("the selection is too large: %v", err)
	}
	return err
}

package replay

import (
	"context"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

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

// absences collects the values of the messages that have no follow-up.
type absences struct {
	values []flows.Absent
	ids    []string // of the message that has each value
}

// add records a message's IDs, and those of its keys that have a prefix.
func (a *absences) add(m *trail.Message, keyPrefix string) {
	for _, key := range m.Keys {
		if key != "" && strings.HasPrefix(key, keyPrefix) {
			a.values, a.ids = append(a.values, flows.Absent{Key: key, StoredMicros: m.AppendedMicros}), append(a.ids, m.ID)
		}
	}
	for _, hash := range m.IDs.Hashes {
		a.values, a.ids = append(a.values, flows.Absent{Hash: hash, StoredMicros: m.AppendedMicros}), append(a.ids, m.ID)
	}
}

// inDoubt returns the IDs of the messages whose values may have arrived with a prefix that f does not list.
func (a *absences) inDoubt(ctx context.Context, source flows.IDSource, sel *Selection, f trail.FollowUp) (map[string]bool, error) {
	doubts, err := flows.MayHaveChangedForm(ctx, source, trail.FlowStep{Topic: sel.Topic, Tag: sel.Tag}, f, sel.FromMicros, a.values)
	ids := map[string]bool{}
	for i, isInDoubt := range doubts {
		if isInDoubt {
			ids[a.ids[i]] = true
		}
	}
	return ids, selectionError(sel, err)
}

// dropChangedKeys removes the messages whose keys may have arrived with another prefix from a selection by keys.
func (s *Sources) dropChangedKeys(ctx context.Context, sel *Selection, f trail.FollowUp, out *Selected) error {
	var a absences
	for i := range out.Messages {
		m := out.Messages[i]
		if m.Owner() != "" { // a retry can be newer than the follow-up
			m.AppendedMicros = sel.FromMicros
		}
		a.add(&m, f.KeyPrefix)
	}
	inDoubt, err := a.inDoubt(ctx, s.Trail, sel, f)
	out.Messages = slices.DeleteFunc(out.Messages, func(m trail.Message) bool { return inDoubt[m.ID] })
	out.Incomplete = out.Incomplete || len(inDoubt) > 0
	return err
}

package reconcile

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A ListMatch describes how a list of values was matched.
type ListMatch struct {
	Field       string   // of the business IDs; empty if only keys have matched
	OtherFields []string // those that also have some of the values, the best first
	SearchedIDs bool
	Lacking     businessid.State // why some fates are unknown, or ""
}

// FatesWithIDs is like Fates for values that may be keys or business IDs. name is the field that the user has named, if any. Without
// one, a value that is a key keeps its fate, and the others are looked up in the field that has most of them.
func (r *Reconciliation) FatesWithIDs(ctx context.Context, ids trail.IDLookups, values []string, name string) (fates []Fate, match ListMatch, err error) {
	var missing []string
	if name == "" || name == trail.AnyField {
		if fates, err = r.Fates(ctx, values); err != nil {
			return nil, match, err
		}
		for i := range fates {
			if fates[i].ID == "" && fates[i].Messages == 0 {
				missing = append(missing, values[i])
			}
		}
		name = ""
	} else {
		fates, missing = make([]Fate, len(values)), values
	}
	if len(missing) == 0 {
		return fates, match, nil
	}
	tallies, err := r.tallyFields(ctx, ids, missing)
	if err != nil {
		return nil, match, err
	}
	byKey := len(values) - len(missing)
	match = chooseField(tallies, name, byKey)
	if match.Field == "" && byKey > 0 { // it is a list of keys
		return fates, match, nil
	}
	byID, err := r.fatesOf(ctx, missing, func(q trail.LedgerQuery, visit func(string, *trail.Message) error) error {
		if tallies[match.Field] == nil {
			return nil
		}
		return ids.WithIDs(ctx, q, missing, func(value, field string, m *trail.Message) error {
			if field != match.Field {
				return nil
			}
			return visit(value, m)
		})
	})
	if err == nil {
		match.Lacking, err = r.doubtAbsence(ctx, ids, byID, match.Field)
	}
	if err == nil && name != "" {
		err = r.doubtKeys(ctx, byID)
	}
	if err != nil {
		return nil, match, err
	}
	for i := range values { // missing has the order of values
		if len(byID) > 0 && byID[0].Key == values[i] {
			fates[i], byID = byID[0], byID[1:]
		}
	}
	return fates, match, nil
}

// A fieldTally describes the matches of a list in one field.
type fieldTally struct {
	values map[string]bool
	// mayCollide is set if a short value has matched in a message that has keys. The list may then be one of such keys.
	mayCollide bool
}

func (r *Reconciliation) tallyFields(ctx context.Context, ids trail.IDLookups, values []string) (map[string]*fieldTally, error) {
	tallies := map[string]*fieldTally{}
	return tallies, ids.WithIDs(ctx, r.keyPeriod(), values, func(value, field string, m *trail.Message) error {
		if tallies[field] == nil {
			tallies[field] = &fieldTally{values: map[string]bool{}}
		}
		t := tallies[field]
		t.values[value], t.mayCollide = true, t.mayCollide || len(m.Keys) > 0 && !idmatch.Distinctive(value)
		return nil
	})
}

// chooseField returns the field for the values of a list that are not keys. byKey is the number of the others.
func chooseField(tallies map[string]*fieldTally, name string, byKey int) ListMatch {
	// Users and products also have small numbers, so a field of orders wins unless another has twice as many values.
	score := func(field string) int {
		if idmatch.RankOf(field) > idmatch.Other {
			return 2*len(tallies[field].values) + 1
		}
		return len(tallies[field].values)
	}
	fields := slices.SortedFunc(maps.Keys(tallies), func(a, b string) int { return cmp.Or(cmp.Compare(score(b), score(a)), idmatch.Compare(a, b)) })
	eligible := slices.DeleteFunc(slices.Clone(fields), func(field string) bool {
		t, isOrder := tallies[field], idmatch.RankOf(field) == idmatch.Order
		if byKey > 0 { // the missing keys of a list of keys must stay missing
			return !isOrder || t.mayCollide && len(t.values) <= byKey
		}
		return !isOrder && t.mayCollide
	})
	if name != "" {
		eligible = append(idmatch.Named(name, fields), name)
	}
	match := ListMatch{SearchedIDs: true}
	if len(eligible) > 0 {
		match.Field = eligible[0]
	}
	match.OtherFields = slices.DeleteFunc(fields, func(field string) bool { return field == match.Field })
	return match
}

// doubtAbsence makes the fates of missing values unknown if a message of the period may have one of them in a field. It returns the
// state of such a message, unless that was scanned completely.
func (r *Reconciliation) doubtAbsence(ctx context.Context, ids trail.IDLookups, fates []Fate, field string) (lacking businessid.State, err error) {
	if !slices.ContainsFunc(fates, func(f Fate) bool { return f.Row == NotSent }) {
		return "", nil
	}
	shapes, err := ids.IDShapes(ctx, r.period)
	for _, s := range shapes {
		// If nothing has matched and a topic has only keys to offer, the list is taken to be one of keys.
		hasOnlyKeys := field == "" && s.HasKeys && (s.State == businessid.Disabled || s.State == businessid.Unreadable || s.State == businessid.Withheld)
		if s.MayLack(field) && !hasOnlyKeys && (lacking == "" || lacking == businessid.Hidden) {
			lacking = s.State
		}
	}
	var reason string
	switch {
	case lacking == businessid.Hidden:
		reason = HiddenID
	case lacking != "":
		reason = NotIndexed
	case field != "" && mayOmit(shapes, field):
		reason = NoField
	}
	for i := range fates {
		if f := &fates[i]; reason != "" && f.Row == NotSent {
			*f = Fate{Key: f.Key, Outcome: Outcome{Row: Unknown, Reason: reason}}
		}
	}
	return lacking, err
}

// mayOmit reports whether a field may be missing from some shapes only because the topic's rule did not select it at the time.
func mayOmit(shapes []trail.IDShape, field string) bool {
	has := func(s trail.IDShape) bool { return len(idmatch.Named(field, s.Fields)) > 0 }
	lacks := func(s trail.IDShape) bool { return !has(s) }
	return slices.ContainsFunc(shapes, lacks) && !(businessid.IsIndexedByDefault(field) && slices.ContainsFunc(shapes, has))
}

// doubtKeys makes the fates of values unknown if they were not found in a named field, but are keys. The trail omits an ID
// that equals a key of its message.
func (r *Reconciliation) doubtKeys(ctx context.Context, fates []Fate) error {
	missing := map[string]*Fate{}
	for i := range fates {
		if f := &fates[i]; f.ID == "" && f.Messages == 0 {
			missing[f.Key] = f
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return r.source.WithKeys(ctx, r.keyPeriod(), slices.Collect(maps.Keys(missing)), func(key string, _ *trail.Message) error {
		*missing[key] = Fate{Key: key, Outcome: Outcome{Row: Unknown, Reason: OnlyKey}}
		return nil
	})
}

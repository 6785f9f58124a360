package flows

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A deployment can change a prefix so recently or so rarely that no survey shows it, and a replay can be requested without the change.
// A value that seems to have stopped is therefore in doubt if the later step has another form of it that nothing else explains.

// maxOtherForms limits the values that one search for other forms holds in memory.
const maxOtherForms = 2_000_000

var errTooManyLookalikes = fmt.Errorf("%w: more than %d values resemble those that have stopped", trail.ErrTooLarge, maxOtherForms)

// An Absent is a value that has no follow-up.
type Absent struct {
	Key          string // empty for a business ID
	Hash         int64  // of a business ID
	StoredMicros int64
}

// An otherForm is a later step's message that has the stem of an absent value.
type otherForm struct {
	hashes   []int64  // of the values with that stem which it follows up
	keys     []string // in each form that they can have had
	atMicros int64
}

// MayHaveChangedForm reports for each value whether it may have reached a later step with a prefix that f does not list.
func MayHaveChangedForm(ctx context.Context, source IDSource, from trail.FlowStep, f trail.FollowUp, values []Absent) ([]bool, error) {
	inDoubt := make([]bool, len(values))
	if f.ByTrace || len(values) == 0 {
		return inDoubt, nil
	}
	h := keyHasher
	if f.ByID() {
		h = source.IDHasher()
	}
	if h == nil {
		return nil, trail.ErrNoIDIndex
	}
	// The store must not receive the keyed hash of a key, so it cannot select the forms if business IDs are involved.
	q := trail.IDSample{FromMicros: math.MaxInt64, ToMicros: cmp.Or(f.UntilMicros, math.MaxInt64), All: f.ByID(), Brief: true}
	values, stems := slices.Clone(values), map[int64]bool{}
	for i := range values {
		v := &values[i]
		if v.Key != "" {
			v.Hash, q.FormsOf = h.Hash(v.Key), append(q.FormsOf, v.Key)
		}
		stems[v.Hash&trail.StemMask], q.FromMicros = true, min(q.FromMicros, v.StoredMicros-trail.FollowUpLead.Microseconds())
	}
	read := func(topics []string, visit func(*trail.Message) error) error {
		q.OneIn = map[string]uint64{}
		for _, topic := range topics {
			q.OneIn[topic] = 1
		}
		return source.SampleIDs(ctx, q, func(m *trail.Message) error {
			if !f.ByID() {
				m.IDs = trail.IDSet{}
			}
			return visit(m)
		})
	}
	topics, later, size := topicsOf(from, &f), map[int64][]otherForm{}, 0
	err := read(topics[1:], func(m *trail.Message) error {
		if f.IsNext(m) {
			size += addOtherForms(later, stems, m, &f, h)
		}
		if size > maxOtherForms {
			return errTooManyLookalikes
		}
		return nil
	})
	if err != nil || len(later) == 0 {
		return inDoubt, err
	}
	earlier := map[int64]bool{}
	err = read(topics[:1], func(m *trail.Message) error {
		if !from.Has(m) || f.IsNext(m) {
			return nil
		}
		for _, hash := range new(trail.FollowUp).Carried(nil, m, h) {
			if later[hash&trail.StemMask] != nil && isFollowedKind(m, hash, &f, h) {
				earlier[hash] = true
			}
		}
		return nil
	})
	for i, v := range values {
		inDoubt[i] = slices.ContainsFunc(later[v.Hash&trail.StemMask], func(o otherForm) bool { return o.mayFollow(v, earlier) })
	}
	return inDoubt, err
}

// isFollowedKind reports whether an earlier step's message has a value as a key or in a followed field.
func isFollowedKind(m *trail.Message, hash int64, f *trail.FollowUp, h *trail.IDHasher) bool {
	return m.IDs.FieldOf(hash) == "" || slices.ContainsFunc(f.Expected(m, h), func(v trail.Value) bool { return v.Hash == hash })
}

// addOtherForms adds a later step's message under each of some stems that it has, and returns their number.
func addOtherForms(later map[int64][]otherForm, stems map[int64]bool, m *trail.Message, f *trail.FollowUp, h *trail.IDHasher) int {
	byStem := map[int64][]int64{}
	for _, hash := range f.Carried(nil, m, h) {
		if stem := hash & trail.StemMask; stems[stem] {
			byStem[stem] = append(byStem[stem], hash)
		}
	}
	for stem, hashes := range byStem {
		later[stem] = append(later[stem], otherForm{hashes, carriedKeys(f.Changes, m.Keys), m.AppendedMicros})
	}
	return len(byStem)
}

// mayFollow reports whether the message may be the follow-up of a value, given the values of the earlier step.
func (o *otherForm) mayFollow(v Absent, earlier map[int64]bool) bool {
	if slices.Contains(o.hashes, v.Hash) { // it has arrived since it was found absent
		return true
	}
	if slices.ContainsFunc(o.hashes, func(hash int64) bool { return earlier[hash] }) { // as with EU-123 and US-123
		return false
	}
	stem, prefix := trail.StemOf(v.Key), prefixOfKey(v.Key)
	if idmatch.Distinctive(stem) {
		return true
	}
	if o.atMicros < v.StoredMicros {
		return false
	}
	// A short number may be that of a customer, or of anything else beside the key of another case.
	isOtherThing := func(key string) bool {
		if trail.StemOf(key) != stem {
			return len(o.keys) <= maxKeysOfCase && prefixOfKey(key) == prefix
		}
		party := partyIn(businessid.Fold(prefixOfKey(key)))
		return party != "" && party != partyIn(businessid.Fold(prefix))
	}
	return v.Key == "" || !slices.ContainsFunc(o.keys, isOtherThing)
}

// doubtChangedForms gives the reason Unknown to the stops that claim an absence, if they may have arrived with another prefix.
func (s *Survey) doubtChangedForms(ctx context.Context, l *Link, stops []Stop) error {
	var claims []*Stop
	var values []Absent
	for i := range stops {
		if stop := &stops[i]; stop.claimsAbsence() {
			claims, values = append(claims, stop), append(values, Absent{stop.Key, stop.name.hash, stop.StoredMicros})
		}
	}
	inDoubt, err := MayHaveChangedForm(ctx, s.source, l.From, l.FollowUp(), values)
	for i, isInDoubt := range inDoubt {
		if isInDoubt {
			claims[i].Reason = Unknown
		}
	}
	return err
}

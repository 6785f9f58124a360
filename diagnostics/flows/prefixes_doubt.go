package flows

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/followup"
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

// AbsentOf returns the missing values of a case.
func AbsentOf(c *followup.Case) (all []Absent) {
	for _, v := range c.Missing {
		all = append(all, Absent{v.Key, v.Hash, c.StoredMicros})
	}
	return all
}

// An otherForm is a later step's message that has the stem of an absent value.
type otherForm struct {
	hashes   []int64  // of the values with that stem which it follows up
	keys     []string // in each form that they can have had
	atMicros int64
}

// MayHaveChangedForm reports for each value whether it may have reached a later step with a prefix that f does not list. The earlier
// step's keys since fromMicros explain the later messages that resemble a value, such as those of a replay.
func MayHaveChangedForm(ctx context.Context, source IDSource, from trail.FlowStep, f followup.Expectation, fromMicros int64, values []Absent) ([]bool, error) {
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
	s := newFormSearch(source, from, &f, h, values)
	later, err := s.readLater(ctx)
	if err != nil || len(later) == 0 {
		return inDoubt, err
	}
	// After an error, fewer messages are explained, so the result errs toward doubt.
	inEarlier, err := s.readEarlier(ctx, later, fromMicros)
	followsAnother := func(o otherForm) bool { // as US-123 does, if EU-123 is absent
		return slices.ContainsFunc(o.hashes, func(hash int64) bool { return inEarlier[hash] })
	}
	isCommon := map[int64]bool{}
	for stem, all := range later {
		isCommon[stem] = countForms(all) > minKeys // the explained ones also show how little the stem says
		later[stem] = slices.DeleteFunc(all, followsAnother)
	}
	for i, v := range s.values {
		stem := v.Hash & trail.StemMask
		inDoubt[i] = slices.ContainsFunc(later[stem], func(o otherForm) bool { return o.mayFollow(v, isCommon[stem]) })
	}
	return inDoubt, err
}

// countForms returns the number of distinct values among the messages with one stem.
func countForms(all []otherForm) int {
	forms := map[int64]bool{}
	for _, o := range all {
		forms[o.hashes[0]] = true
	}
	return len(forms)
}

// A formSearch reads the messages of a link that resemble some absent values.
type formSearch struct {
	source IDSource
	from   trail.FlowStep
	f      *followup.Expectation
	hasher *trail.IDHasher

	values []Absent // each has its hash
	stems  map[int64]bool
	ends   keyEnds
	query  trail.IDSample // without topics
}

func newFormSearch(source IDSource, from trail.FlowStep, f *followup.Expectation, h *trail.IDHasher, values []Absent) *formSearch {
	s := &formSearch{source: source, from: from, f: f, hasher: h, values: slices.Clone(values), stems: map[int64]bool{}, ends: keyEnds{}}
	// The store must not receive the keyed hash of a key, so it cannot select the forms if business IDs are involved.
	s.query = trail.IDSample{FromMicros: math.MaxInt64, ToMicros: cmp.Or(f.UntilMicros, math.MaxInt64), All: f.ByID(), Brief: true}
	for i := range s.values {
		v := &s.values[i]
		if v.Key != "" {
			v.Hash = h.Hash(v.Key)
			s.query.FormsOf = append(s.query.FormsOf, v.Key)
			s.ends.add(v)
		}
		s.stems[v.Hash&trail.StemMask] = true
		s.query.FromMicros = min(s.query.FromMicros, v.StoredMicros-followup.Lead.Microseconds())
	}
	return s
}

func (s *formSearch) read(ctx context.Context, steps []trail.FlowStep, fromMicros int64, visit func(*trail.Message) error) error {
	q := s.query
	q.FromMicros = fromMicros
	q.OneIn = map[string]uint64{}
	for _, step := range steps {
		q.OneIn[step.Topic] = 1
	}
	return s.source.SampleIDs(ctx, q, visit)
}

// readLater returns the later steps' messages that resemble an absent value, by that value's stem.
func (s *formSearch) readLater(ctx context.Context) (map[int64][]otherForm, error) {
	later, size := map[int64][]otherForm{}, 0
	err := s.read(ctx, s.f.In, s.query.FromMicros, func(m *trail.Message) error {
		if s.f.IsNext(m) {
			size += addOtherForms(later, s.stems, m, s.f, s.hasher)
			size += s.ends.addForms(later, m, s.f, s.hasher)
		}
		if size > maxOtherForms {
			return errTooManyLookalikes
		}
		return nil
	})
	return later, err
}

// readEarlier reports for each value in later whether the earlier step has had it since fromMicros.
func (s *formSearch) readEarlier(ctx context.Context, later map[int64][]otherForm, fromMicros int64) (map[int64]bool, error) {
	found := map[int64]bool{} // limited to the values in later, because the query may select every message
	for _, all := range later {
		for _, o := range all {
			for _, hash := range o.hashes {
				found[hash] = false
			}
		}
	}
	start := min(s.query.FromMicros, fromMicros-followup.Lead.Microseconds())
	err := s.read(ctx, []trail.FlowStep{s.from}, start, func(m *trail.Message) error {
		if !s.from.Has(m) || s.f.IsNext(m) { // if the steps share a topic, a later message must not explain itself
			return nil
		}
		if !s.f.ByID() { // the hashes of business IDs are not comparable to those of keys then
			m.IDs = trail.IDSet{}
		}
		for _, hash := range followup.AllOf(m, s.hasher) {
			if _, isWanted := found[hash]; isWanted && isFollowedKind(m, hash, s.f, s.hasher) {
				found[hash] = true
			}
		}
		return nil
	})
	return found, err
}

// isFollowedKind reports whether an earlier step's message has a value as a key or in a followed field.
func isFollowedKind(m *trail.Message, hash int64, f *followup.Expectation, h *trail.IDHasher) bool {
	return m.IDs.FieldOf(hash) == "" || slices.ContainsFunc(f.Expected(m, h), func(v followup.Value) bool { return v.Hash == hash })
}

// addOtherForms adds a later step's message under each of some stems that it has, and returns their number.
func addOtherForms(later map[int64][]otherForm, stems map[int64]bool, m *trail.Message, f *followup.Expectation, h *trail.IDHasher) int {
	byStem := map[int64][]int64{}
	for _, hash := range f.Carried(nil, m, h) {
		if stem := hash & trail.StemMask; stems[stem] {
			byStem[stem] = append(byStem[stem], hash)
		}
	}
	for stem, hashes := range byStem {
		later[stem] = append(later[stem], otherForm{hashes, f.CarriedKeys(m), m.AppendedMicros})
	}
	return len(byStem)
}

// keyEnds finds the forms of long keys whose prefix has a long number too, as in 10086-8841000123. Their stems differ. It maps the
// ends of the absent keys to the hash of each key's stem.
type keyEnds map[string]int64

// add records a key's stem, and the long ends that follow a separator in it.
func (ends keyEnds) add(v *Absent) {
	for end := trail.StemOf(v.Key); len(end) >= trail.TailBytes; {
		ends[end] = v.Hash & trail.StemMask
		i := strings.IndexAny(end, trail.PrefixSeparators)
		if i < 0 || len(end)-i-1 < minEnd {
			return
		}
		end = end[i+1:]
	}
}

// addForms is like addOtherForms for the keys that have one of the ends.
func (ends keyEnds) addForms(later map[int64][]otherForm, m *trail.Message, f *followup.Expectation, h *trail.IDHasher) int {
	keys, byStem := f.CarriedKeys(m), map[int64][]int64{}
	for _, key := range keys {
		for start := 0; start <= len(key)-trail.TailBytes; start++ {
			if stem, isEnd := ends[key[start:]]; isEnd && h.Hash(key)&trail.StemMask != stem {
				byStem[stem] = append(byStem[stem], h.Hash(key))
			}
		}
	}
	for stem, hashes := range byStem {
		later[stem] = append(later[stem], otherForm{hashes: hashes, atMicros: m.AppendedMicros})
	}
	return len(byStem)
}

// mayFollow reports whether the message may be the follow-up of a value. If isCommon is set, many later messages have the value's stem,
// as random keys that end in a digit do. More of the key must then match.
func (o *otherForm) mayFollow(v Absent, isCommon bool) bool {
	if isCommon && v.Key != "" && len(o.keys) > 0 {
		end := v.Key[max(0, len(v.Key)-len(trail.StemOf(v.Key))-beyondCommonStem):]
		return slices.ContainsFunc(o.keys, func(key string) bool { return strings.HasSuffix(key, end) || strings.HasSuffix(end, key) })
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

// doubtChangedForms sets the reason Unknown in the stops that claim an absence, if they may have arrived with another prefix.
func (s *Survey) doubtChangedForms(ctx context.Context, l *Link, stops []Stop) error {
	var claims []*Stop
	var values []Absent
	for i := range stops {
		if stop := &stops[i]; stop.claimsAbsence() {
			claims, values = append(claims, stop), append(values, Absent{stop.Key, stop.name.hash, stop.StoredMicros})
		}
	}
	inDoubt, err := MayHaveChangedForm(ctx, s.source, l.From, l.FollowUp(), s.q.FromMicros, values)
	for i, isInDoubt := range inDoubt {
		if isInDoubt {
			claims[i].Reason = Unknown
		}
	}
	return err
}

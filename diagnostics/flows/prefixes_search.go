package flows

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of the search for the other forms of one value.
const (
	maxFormsSearched = 12
	// Without a watcher's links, those around the value's first message are discovered, if that time has few enough messages.
	nearbyTime = 5 * time.Minute
	maxNearby  = 50_000
)

// A Form is a value with one prefix.
type Form struct {
	Text string // empty if only the hash of a business ID is known
	Hash int64
}

// A Relative is a message that has a value with another prefix, and that a link connects to a message of the same case.
type Relative struct {
	Form
	Copies []trail.Message // as the search has returned them
	Topic  string
	Field  string         // empty if the form is one of its keys
	Via    trail.FlowStep // the step at the other end of the link
}

// A FormSearch finds the messages that have a value with another prefix.
type FormSearch struct {
	Links  []*Link
	Hasher *trail.IDHasher // nil if business IDs are not indexed
	// Search returns the stored copies that have a key or a business ID. shift is as in trail.Query.
	Search func(value string, shift int64) ([]trail.Message, error)

	value Form
	found map[int64][]trail.Message // by the hash of a form
}

// A member is a message that belongs to the case, with the form that it has.
type member struct {
	*trail.Message
	form Form
}

// Relatives follows the links in both directions, starting from the messages that have a value itself.
func (s *FormSearch) Relatives(value string, own []trail.Message) (all []Relative, err error) {
	links := slices.DeleteFunc(slices.Clone(s.Links), func(l *Link) bool { return l.ByTrace || l.Reused || l.byID() && s.Hasher == nil })
	if !slices.ContainsFunc(links, (*Link).changesPrefix) {
		return nil, nil
	}
	if s.Hasher == nil {
		s.Hasher = keyHasher
	}
	s.value, s.found = s.formOf(value), map[int64][]trail.Message{}
	var members []member
	known := map[string]bool{} // message IDs
	for i := range own {
		members, known[own[i].ID] = append(members, member{&own[i], s.value}), true
	}
	for i := 0; i < len(members); i++ {
		for _, l := range links {
			neighbors, via, err := s.neighbors(l, members[i])
			if err != nil {
				return all, err
			}
			for _, n := range neighbors {
				if !known[n.ID] {
					known[n.ID], members, all = true, append(members, n), append(all, s.relativeOf(n, via))
				}
			}
		}
	}
	return all, nil
}

func (l *Link) changesPrefix() bool { return len(l.Changes) > 0 }

func (s *FormSearch) formOf(text string) Form { return Form{text, s.Hasher.Hash(text)} }

func (s *FormSearch) relativeOf(m member, via trail.FlowStep) Relative {
	r := Relative{Form: m.form, Topic: m.Destination(), Via: via}
	if !slices.Contains(m.Keys, m.form.Text) {
		r.Field = m.IDs.FieldOf(m.form.Hash)
	}
	for _, stored := range s.found[m.form.Hash] {
		if stored.ID == m.ID {
			r.Copies = append(r.Copies, stored)
		}
	}
	return r
}

// neighbors returns the messages at the other end of a link from a member, and the member's own step.
func (s *FormSearch) neighbors(l *Link, m member) (all []member, via trail.FlowStep, err error) {
	f := l.FollowUp()
	isEarlier, texts := l.From.Has(m.Message), l.Changes.Later(m.form.Text)
	via = l.From
	if !isEarlier {
		i := slices.IndexFunc(f.In, func(step trail.FlowStep) bool { return step.Has(m.Message) })
		if i < 0 {
			return nil, via, nil
		}
		via, texts = f.In[i], l.Changes.Earlier(m.form.Text)
	}
	for _, form := range s.candidates(l, m.form, texts) {
		found, err := s.search(form)
		if err != nil {
			return nil, via, err
		}
		for i := range found {
			other := member{&found[i], form}
			if isEarlier && s.connects(l, m, other) || !isEarlier && s.connects(l, other, m) {
				all = append(all, other)
			}
		}
	}
	return all, via, nil
}

// candidates returns the forms that a value can have at the other end of a link. texts are those that the changes between keys yield.
// The result leaves out the searched value itself, because the caller has chosen among its messages.
func (s *FormSearch) candidates(l *Link, own Form, texts []string) []Form {
	all := []Form{own}
	for _, text := range texts {
		if own.Text != "" {
			all = append(all, s.formOf(text))
		}
	}
	for _, hash := range l.Changes.Shifted(nil, own.Hash)[1:] {
		form := Form{Hash: hash}
		for _, prefix := range append([]string{""}, l.KeyForms...) {
			if guess := s.formOf(prefix + trail.StemOf(s.value.Text)); guess.Hash == hash {
				form = guess
			}
		}
		all = append(all, form)
	}
	return slices.DeleteFunc(all, func(f Form) bool { return f.Hash == s.value.Hash })
}

// ErrTooManyForms reports that a search for relatives has stopped at its limit.
var ErrTooManyForms = errors.New("the value has too many forms")

func (s *FormSearch) search(form Form) (found []trail.Message, err error) {
	found, isKnown := s.found[form.Hash]
	switch {
	case isKnown:
	case len(s.found) == maxFormsSearched:
		return nil, ErrTooManyForms
	case form.Text != "":
		found, err = s.Search(form.Text, 0)
	default:
		found, err = s.Search(s.value.Text, form.Hash^s.value.Hash)
	}
	s.found[form.Hash] = found
	return found, err
}

// connects reports whether a link leads from one message to another by their forms.
func (s *FormSearch) connects(l *Link, earlier, later member) bool {
	f := l.FollowUp()
	isExpected := slices.ContainsFunc(f.Expected(earlier.Message, s.Hasher), func(v followup.Value) bool { return v.Hash == earlier.form.Hash })
	if !l.From.Has(earlier.Message) || !f.IsNext(later.Message) || !isExpected || !slices.Contains(f.Carried(nil, later.Message, s.Hasher), earlier.form.Hash) {
		return false
	}
	// A short number comes back when its counter starts again.
	delay := time.Duration(later.AppendedMicros-earlier.AppendedMicros) * time.Microsecond
	return idmatch.Distinctive(trail.StemOf(s.value.Text)) || -maxClockSkew <= delay && delay <= maxFollowOn
}

// LinksFor returns the watcher's links among some topics. isKnown reports whether they apply to a message: it is in a step of a link,
// or the watcher has checked its time. w may be nil.
func (w *Watcher) LinksFor(m *trail.Message, includes func(topic string) bool) (links []*Link, isKnown bool) {
	if w == nil {
		return nil, false
	}
	for _, watched := range w.Links {
		if l := watched.Link; includes(l.From.Topic) && includes(l.To.Topic) {
			links, isKnown = append(links, l), isKnown || l.From.Has(m) || l.To.Has(m)
		}
	}
	age := time.Duration(w.CheckedMicros-m.AppendedMicros) * time.Microsecond
	return links, isKnown || nearbyTime < age && age < WatchedTime
}

// LinksNear discovers the links around the time of a value's message. It returns none if no message of that time has the value with
// another prefix, or if the time has too many messages for a quick answer. It ignores the range in q.
func LinksNear(ctx context.Context, source Source, q Query, value string, atMicros int64) ([]*Link, error) {
	q.FromMicros, q.ToMicros = atMicros-nearbyTime.Microseconds(), atMicros+nearbyTime.Microseconds()
	stored, err := source.CountStored(ctx, q.FromMicros, q.ToMicros)
	maps.DeleteFunc(stored, func(topic string, _ uint64) bool { return q.Includes != nil && !q.Includes(topic) })
	probe := trail.IDSample{FromMicros: q.FromMicros, ToMicros: q.ToMicros, OneIn: map[string]uint64{}, FormsOf: []string{value}, FormsAsIDs: true, Brief: true}
	var total uint64
	for topic, count := range stored {
		total, probe.OneIn[topic] = total+count, 1
	}
	if err != nil || total < minBaseline || total > maxNearby {
		return nil, err
	}
	h := source.IDHasher()
	if h == nil {
		h = keyHasher
	}
	own, hasTwin := h.Hash(value), false
	err = source.SampleIDs(ctx, probe, func(m *trail.Message) error {
		hashes := followup.AllOf(m, h)
		hasTwin = hasTwin || !slices.Contains(hashes, own) && slices.ContainsFunc(hashes, func(hash int64) bool { return (hash^own)&trail.StemMask == 0 })
		return nil
	})
	if err != nil || !hasTwin {
		return nil, err
	}
	s, err := Read(ctx, source, q)
	if err != nil {
		return nil, err
	}
	return s.Links, nil
}

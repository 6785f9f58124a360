package flows

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// findIdentities takes a census of the business IDs in some periods, and of the keys that may equal them.
func (s *Survey) findIdentities(ctx context.Context, windows []Period) (*census, error) {
	c := &census{hasher: s.hasher, oneIn: s.oneIn, profiles: map[column]*profile{}, byValue: map[int64][]occurrence{}}
	for _, w := range windows {
		err := s.source.SampleIDs(ctx, trail.IDSample{FromMicros: w.FromMicros, ToMicros: w.ToMicros, OneIn: s.oneIn, Brief: true}, func(m *trail.Message) error {
			if !m.Hidden() {
				c.addIDs(m)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	c.countValues()
	for _, p := range c.profiles {
		if most := s.distinctIDs[p.topic]; p.values > 0 && (most == nil || p.values > most.values) {
			s.distinctIDs[p.topic] = p
		}
	}
	knowsLinkByID := slices.ContainsFunc(s.q.Known, (*Link).byID)
	if len(c.profiles) == 0 && !knowsLinkByID {
		return c, nil
	}
	mayHaveCases := knowsLinkByID || c.mayHaveCases()
	sparse := map[string]bool{} // the topics of which the sample has only some keys
	for _, m := range s.messages {
		if s.oneIn[m.Topic] == 1 {
			c.addKeys(&m.Message, s.familyOf)
		} else if len(m.Keys) > 0 {
			sparse[m.Topic] = true
		}
	}
	if len(sparse) > 0 && mayHaveCases {
		for _, w := range windows {
			err := s.source.ScanKeys(ctx, w.FromMicros, w.ToMicros, slices.Sorted(maps.Keys(sparse)), func(m *trail.Message) { c.addKeys(m, s.familyOf) })
			if err != nil {
				return nil, err
			}
		}
	}
	c.scanned = sparse
	s.findFormsOfIDs(c)
	c.countValues()
	s.identities = c.identities()
	return c, nil
}

// readIDs adds the messages that can be followed by business IDs to the sample. It adds none if keys suffice.
func (s *Survey) readIDs(ctx context.Context, windows []Period) error {
	if s.hasher == nil || len(s.oneIn) == 0 {
		return nil
	}
	c, err := s.findIdentities(ctx, windows)
	if err != nil {
		return err
	}
	fields := s.followedFields()
	if len(fields) == 0 {
		return nil
	}
	q := trail.IDSample{OneIn: map[string]uint64{}}
	for topic := range fields {
		q.OneIn[topic] = s.oneIn[topic]
	}
	for _, p := range c.profiles {
		// A few producers may use the ID as their key. Those keys are not part of the identity, but they do count as follow-ups.
		if fields[p.topic] != nil && (p.isShared || slices.Contains(fields[p.topic], p.field) || s.matchesAnID(c, p)) {
			q.Keys = append(q.Keys, p.keys...)
		}
	}
	q.Keys = slices.Compact(slices.Sorted(slices.Values(q.Keys)))
	sample := newIDSample(s, fields)
	for _, w := range windows {
		q.FromMicros, q.ToMicros = w.FromMicros, w.ToMicros
		if err := s.source.SampleIDs(ctx, q, sample.add); err != nil {
			return err
		}
		err := s.source.StepShapes(ctx, w.FromMicros, w.ToMicros, slices.Sorted(maps.Keys(fields)), s.shapes.add)
		if err != nil {
			return err
		}
	}
	s.sortMessages()
	return nil
}

// matchesAnID reports whether any key of a column is a business ID elsewhere.
func (s *Survey) matchesAnID(c *census, p *profile) bool {
	return slices.ContainsFunc(p.keys, func(key string) bool {
		return slices.ContainsFunc(c.byValue[s.forms.first(c.hasher.Hash(key))], func(o occurrence) bool { return !o.isKey() })
	})
}

// followedFields returns, by topic, the fields of the identities and of the links that are already known.
func (s *Survey) followedFields() map[string][]string {
	fields := map[string][]string{}
	for _, id := range s.identities {
		for _, p := range id.columns {
			fields[p.topic] = append(fields[p.topic], p.field)
		}
	}
	for _, l := range s.q.Known {
		fields[l.From.Topic] = append(fields[l.From.Topic], l.Fields...)
		for _, step := range l.FollowUp().In {
			fields[step.Topic] = append(fields[step.Topic], l.NextFields...)
		}
	}
	maps.DeleteFunc(fields, func(topic string, own []string) bool { return len(own) == 0 || s.oneIn[topic] == 0 })
	return fields
}

// An idSample merges the messages that are sampled by their business IDs into a survey.
type idSample struct {
	*Survey
	fields  map[string][]string
	known   map[copyOf]*seen
	repeats map[repeat]int
	values  int
}

type copyOf struct{ topic, tag, id string }

type repeat struct {
	step trail.FlowStep
	hash int64
}

// maxSampledValues limits the keys and IDs of the messages in an idSample.
const maxSampledValues = 2_000_000

func newIDSample(s *Survey, fields map[string][]string) *idSample {
	x := &idSample{Survey: s, fields: fields, known: map[copyOf]*seen{}, repeats: map[repeat]int{}}
	for _, m := range s.messages {
		x.known[copyOf{m.Topic, m.Tag, m.ID}] = m
	}
	return x
}

func (x *idSample) add(m *trail.Message) error {
	topic, isWanted := m.Destination(), false
	known := x.known[copyOf{m.Topic, m.Tag, m.ID}]
	if known != nil && known.values != nil { // another copy of the message
		known.AppendedMicros = min(known.AppendedMicros, m.AppendedMicros)
		return nil
	}
	f := followup.Expectation{NextFields: append(slices.Clip(x.fields[topic]), trail.KeyField)}
	for _, hash := range f.Carried(nil, m, x.hasher) {
		if r := (repeat{trail.FlowStep{Topic: m.Topic, Tag: m.Tag}, hash}); isSampled(hash, x.oneIn[topic]) && x.repeats[r] < maxRepeats {
			x.repeats[r]++
			isWanted = true
		}
	}
	if !isWanted {
		return nil
	}
	if x.values += len(m.Keys) + len(m.IDs.Hashes); x.values > maxSampledValues || len(x.messages)+len(x.undelivered) >= 6*sampleSize(len(x.oneIn)) {
		return errSampleFull
	}
	values := &carrier{m.Keys, m.IDs}
	switch {
	case m.Hidden():
		hidden := undeliveredOf(m)
		hidden.values, x.undelivered = values, append(x.undelivered, hidden)
	case known != nil:
		known.values = values
	default:
		added := &seen{Message: *m, values: values, onlyByID: true}
		x.known[copyOf{m.Topic, m.Tag, m.ID}], x.messages = added, append(x.messages, added)
	}
	return nil
}

// A carrier has all keys and business IDs of a message. The sample of keys keeps only some keys of a batch.
type carrier struct {
	keys []string
	ids  trail.IDSet
}

func (c *carrier) message() *trail.Message { return &trail.Message{Keys: c.keys, IDs: c.ids} }

// idName returns the name of a value that is followed by its keyed hash. Its text must never be shown.
func idName(f family, hash int64) name { return name{f, strconv.FormatInt(hash, 36), hash} }

// identityNames returns the names that a message has in the survey's identities.
func (s *Survey) identityNames(m *seen) (names []name) {
	if m.values == nil {
		return nil
	}
	for i, id := range s.identities {
		fields, prefix := id.in(m.Topic)
		if len(fields) == 0 {
			continue
		}
		for _, v := range s.expected(&followup.Expectation{Fields: fields, KeyPrefix: prefix}, m.values.message()) {
			names = append(names, idName(family{identity: i + 1}, s.forms.first(v.Hash)))
		}
	}
	return names
}

// expected is like f.Expected, and also leaves out the keys of other families that match the prefix.
func (s *Survey) expected(f *followup.Expectation, m *trail.Message) []followup.Value {
	return slices.DeleteFunc(f.Expected(m, s.hasher), func(v followup.Value) bool { return v.Key != "" && s.familyOf(v.Key).prefix != f.KeyPrefix })
}

// isInIdentity reports whether a topic's keys of one family are followed as part of an identity.
func (s *Survey) isInIdentity(topic string, f family) bool {
	return slices.ContainsFunc(s.identities, func(id *identity) bool {
		return id.has(func(p *profile) bool { return p.column == column{topic, trail.KeyField, f.prefix} })
	})
}

// setFields describes a link of an identity by its fields, unless all of its steps use keys.
func (s *Survey) setFields(l *Link, id *identity) {
	l.Fields, l.KeyPrefix = id.in(l.From.Topic)
	l.NextFields = nil
	for _, step := range l.FollowUp().In {
		fields, _ := id.in(step.Topic)
		l.NextFields = append(l.NextFields, fields...)
	}
	l.NextFields = slices.Compact(slices.Sorted(slices.Values(l.NextFields)))
	if slices.Contains(l.Fields, trail.KeyField) {
		l.Mixed = s.hasMixedKeys(l)
	}
	if len(idFields(l.Fields))+len(idFields(l.NextFields)) == 0 {
		l.Fields, l.NextFields = nil, nil
	}
}

// hasMixedKeys reports whether a link's key prefix also matches another family in its earlier step.
func (s *Survey) hasMixedKeys(l *Link) bool {
	return slices.ContainsFunc(s.messages, func(m *seen) bool {
		return has(l.From, m) && slices.ContainsFunc(m.Keys, func(key string) bool { return family{prefix: l.KeyPrefix}.hides(s.familyOf(key)) })
	})
}

// identityMayBeChance reports whether a candidate of an identity needs a related consumer as evidence.
func (s *Survey) identityMayBeChance(x *index, c *candidate) bool {
	id := s.identities[c.identity-1]
	if id.needsEvidence && !x.followsPartiesOnce(id, c) {
		return !c.isScheduledAtOnce()
	}
	if earlier, _ := id.in(c.from.Topic); len(idFields(earlier)) == 0 {
		if later, _ := id.in(c.to.Topic); len(idFields(later)) == 0 {
			return c.looksCounted(x.oneIn, s.numbersOfKeys(c))
		}
	}
	doubt := namesDiffer
	for _, a := range id.columns {
		for _, b := range id.columns {
			if a.topic == c.from.Topic && b.topic == c.to.Topic {
				doubt = min(doubt, overlap{a: a, b: b}.doubt())
			}
		}
	}
	switch {
	case c.keepsIrregularPace(x.oneIn):
		return false
	case id.isSmall() && doubt != namesAgree:
		return !c.sharesTraces()
	case !id.isSmall() && (doubt != namesDiffer || c.strength != noHolder):
		return false
	}
	return x.followsInOrder(c)
}

// followsPartiesOnce reports whether a party, such as a user who signs up, is itself the case: no order is beside it, it does not come
// back, and the later messages come from a client that has sent an earlier message about it.
func (x *index) followsPartiesOnce(id *identity, c *candidate) bool {
	isOtherCase := func(p *profile) bool {
		return p.isReused() || slices.ContainsFunc(slices.Collect(maps.Keys(p.beside)), func(other *profile) bool { return other.isOrder })
	}
	continued := 0
	for later := range c.earlier {
		isOwnEarlier := func(m *seen) bool {
			return m.step != later.step && m.AppendedMicros < later.AppendedMicros && m.ProducerClient == later.ProducerClient
		}
		hasOwnEarlier := func(n name) bool { return n.family == c.family && slices.ContainsFunc(x.byName[n], isOwnEarlier) }
		continued += order(later.ProducerClient != "" && slices.ContainsFunc(x.names[later], hasOwnEarlier))
	}
	// A producer's client ID is unknown until its first heartbeat, so a majority is enough.
	return !id.has(isOtherCase) && 2*continued > len(x.messages[c.to])
}

// followsInOrder is mayBeChance for values that may be unknown. If they come from a counter, they are in the order of the earlier
// step's messages.
func (x *index) followsInOrder(c *candidate) bool {
	ranks := map[string]int64{}
	for _, m := range x.messages[c.from] {
		for _, n := range x.names[m] {
			if n.family == c.family && ranks[n.text] == 0 {
				ranks[n.text] = int64(len(ranks) + 1)
			}
		}
	}
	return c.looksCounted(1, func(key string) (int64, bool) { return ranks[key], true })
}

// numbersOfKeys returns the function that finds the number in a key from its name in an identity.
func (s *Survey) numbersOfKeys(c *candidate) func(text string) (int64, bool) {
	keys := map[string]string{}
	for _, p := range c.pairs {
		for _, key := range p.earlier.values.keys {
			keys[idName(c.family, s.forms.first(s.hasher.Hash(key))).text] = key
		}
	}
	return func(text string) (int64, bool) { return numberIn(keys[text]) }
}

// isScheduledAtOnce reports whether the later messages are scheduled as soon as the earlier ones are stored. Deliveries often cannot show
// who has sent them, because that time comes from the producer's clock.
func (c *candidate) isScheduledAtOnce() bool {
	prompt := 0
	for _, p := range c.pairs {
		prompt += order(p.later.Timing == trail.TimingFired && max(p.delay(), -p.delay()) <= maxClockSkew.Microseconds())
	}
	return float64(prompt) >= mostly*float64(len(c.pairs))
}

// Release 0.7.0 puts byIDMark before the key prefix in JSON if a link has business IDs or prefix changes.
const byIDMark = "by id:"

type plainLink Link

// UnmarshalJSON implements json.Unmarshaler.
func (l *Link) UnmarshalJSON(b []byte) error {
	err := json.Unmarshal(b, (*plainLink)(l))
	if l.byID() || len(l.Changes) > 0 {
		l.KeyPrefix = strings.TrimPrefix(l.KeyPrefix, byIDMark)
	}
	return err
}

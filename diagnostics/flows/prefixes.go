package flows

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A step may pass a value on with another prefix, as in 123 and PAY_123. A survey gives one name to the forms of a value if the sample
// suggests such a change, and then discovers links as usual. A link gets only the changes that are proven for its own topics.

// A changeBetween is a change of prefix from one column to another.
type changeBetween struct {
	from, to column
	trail.PrefixChange
}

// A change is a changeBetween that the sample suggests.
type change struct {
	changeBetween
	twins    [][2]*sighting
	isProven bool // by values that cannot be equal by chance, or by the consumer that performs the step
}

// forms holds the suggested changes, and maps each form of a value to its canonical form.
type forms struct {
	changes   []*change
	keys      map[string]string
	hashes    map[int64]int64
	redundant map[changeBetween]bool // the changes between keys whose messages also share a business ID
}

// first returns the hash of a value's canonical form.
func (f *forms) first(hash int64) int64 { return cmp.Or(f.hashes[hash], hash) }

// firstKey is like first for a key.
func (f *forms) firstKey(key string) string { return cmp.Or(f.keys[key], key) }

// keyHasher compares keys in memory, also on a node without the index of business IDs. Its key is public.
var keyHasher, _ = trail.NewIDHasher(make([]byte, 16))

// findFormsOfIDs finds the changes in a census of business IDs, and merges the forms of each value in it.
func (s *Survey) findFormsOfIDs(c *census) {
	t := searchTwins(c)
	s.forms.redundant = map[changeBetween]bool{}
	for kind, tally := range t.tallies {
		if kind.Shift == 0 && tally.isRedundant() {
			s.forms.redundant[kind.between()] = true
		}
	}
	s.forms.hashes = s.merge(t.suggestions())
	for hash, first := range s.forms.hashes {
		c.byValue[first] = append(c.byValue[first], c.byValue[hash]...)
		delete(c.byValue, hash)
	}
}

// findFormsOfKeys finds the changes in the sample of keys.
func (s *Survey) findFormsOfKeys() {
	c := &census{hasher: keyHasher, profiles: map[column]*profile{}, byValue: map[int64][]occurrence{}}
	for _, m := range s.messages {
		if !m.onlyByID {
			c.addKeys(&m.Message, s.familyOf)
		}
	}
	c.oneIn, s.forms.keys = s.oneIn, map[string]string{} // the keys are already sampled, so addKeys must not see the rates
	for hash, first := range s.merge(searchTwins(c).suggestions()) {
		s.forms.keys[c.byValue[hash][0].key] = c.byValue[first][0].key
	}
}

// merge records some changes, and returns the canonical form of each of their values.
func (s *Survey) merge(changes []*change) map[int64]int64 {
	parents := map[int64]int64{}
	root := func(hash int64) int64 {
		for parents[hash] != 0 {
			hash = parents[hash]
		}
		return hash
	}
	for _, c := range changes {
		if s.q.unproven[c.changeBetween] || s.forms.redundant[c.changeBetween] {
			continue
		}
		s.forms.changes = append(s.forms.changes, c)
		for _, twin := range c.twins {
			if a, b := root(twin[0].hash), root(twin[1].hash); a != b {
				parents[b] = a
			}
		}
	}
	firsts := make(map[int64]int64, len(parents))
	for hash := range parents {
		firsts[hash] = root(hash)
	}
	return firsts
}

// changeMayBeChance reports whether a candidate depends on a change of prefix that is not proven for its topics. It marks the changes
// that the candidate proves, and must follow findPerformer.
func (s *Survey) changeMayBeChance(x *index, c *candidate) bool {
	if len(s.forms.changes) == 0 || c.trace {
		return false
	}
	unchanged := 0
	for _, p := range c.pairs {
		unchanged += order(s.keepsForm(c, p))
	}
	if unchanged == len(c.pairs) {
		return false
	}
	hasEvidence := c.sharesTraces() || c.keepsIrregularPace(x.oneIn) || c.isRelated && !(x.followsInOrder(c) && c.fallsBehind())
	isProven := false
	for _, change := range s.forms.changes {
		if change.from.topic == c.from.Topic && change.to.topic == c.to.Topic {
			change.isProven = change.isProven || hasEvidence && len(change.twins) >= minKeys
			isProven = isProven || change.isProven
		}
	}
	return !isProven && unchanged < minKeys
}

// keepsForm reports whether both messages of a pair have its value in the same form.
func (s *Survey) keepsForm(c *candidate, p pair) bool {
	if c.identity == 0 {
		return slices.ContainsFunc(p.earlier.Keys, func(key string) bool { return s.forms.firstKey(key) == p.key && slices.Contains(p.later.Keys, key) })
	}
	later := followup.AllOf(p.later.values.message(), s.hasher)
	return slices.ContainsFunc(followup.AllOf(p.earlier.values.message(), s.hasher), func(hash int64) bool {
		return slices.Contains(later, hash) && idName(c.family, s.forms.first(hash)).text == p.key
	})
}

// fallsBehind reports whether the newest pairs take longer than nearly all of the older half. A service that numbers its own messages
// does that once it has left out a case, and its numbers are then those of other cases.
func (c *candidate) fallsBehind() bool {
	n := len(c.pairs)
	var early []int64
	for _, p := range c.pairs[:n/2] {
		early = append(early, p.delay())
	}
	slices.Sort(early)
	gap := (c.pairs[n-1].earlier.AppendedMicros - c.pairs[0].earlier.AppendedMicros) / int64(n)
	return medianDelay(c.pairs[n-n/10-1:]) > percentile(early, 90)+gap/2
}

// setChanges adds the changes between its steps to a link. An alternative needs no proof of its own, because it may be too rare for that.
func (s *Survey) setChanges(l *Link) {
	if l.ByTrace {
		return
	}
	follows := func(fields []string, c column) bool {
		return slices.Contains(fields, c.field) || len(fields) == 0 && c.field == trail.KeyField
	}
	for _, c := range s.forms.changes {
		isAlternative := slices.ContainsFunc(l.Alternatives, func(step trail.FlowStep) bool { return step.Topic == c.to.topic })
		connects := c.from.topic == l.From.Topic && (c.to.topic == l.To.Topic && c.isProven || isAlternative)
		if !connects || !follows(l.Fields, c.from) || !follows(l.NextFields, c.to) || !s.isOnLink(c, l) {
			continue
		}
		if !slices.Contains(l.Changes, c.PrefixChange) && len(l.Changes) < trail.MaxPrefixChanges {
			l.Changes = append(l.Changes, c.PrefixChange)
		}
		for _, side := range c.twins[0] {
			if prefix := prefixOfKey(side.key); c.Shift != 0 && side.isKey() && !slices.Contains(l.KeyForms, prefix) {
				l.KeyForms = append(l.KeyForms, prefix)
			}
		}
	}
}

// isOnLink reports whether some twins of a change have the tags and the kind of key that a link follows.
func (s *Survey) isOnLink(c *change, l *Link) bool {
	f := l.FollowUp()
	return slices.ContainsFunc(c.twins, func(twin [2]*sighting) bool {
		earlier, later := twin[0], twin[1]
		isFollowed := !earlier.isKey() || earlier.prefix == l.KeyPrefix
		return isFollowed && l.From.Has(&trail.Message{Topic: earlier.topic, Tag: earlier.tag}) && f.IsNext(&trail.Message{Topic: later.topic, Tag: later.tag})
	})
}

// setOwnKeyPrefix corrects the key prefix of a link that was discovered under the name of another form.
func (s *Survey) setOwnKeyPrefix(l *Link, c *candidate) {
	if c.identity > 0 || c.trace || len(s.forms.keys) == 0 {
		return
	}
	for _, p := range c.pairs {
		if i := slices.IndexFunc(p.earlier.Keys, func(key string) bool { return s.forms.keys[key] == p.key }); i >= 0 {
			l.KeyPrefix = s.familyOf(p.earlier.Keys[i]).prefix
			l.Mixed = s.hasMixedKeys(l)
			return
		}
	}
}

// unusedChanges returns the unproven changes between topics that no links connect.
func (s *Survey) unusedChanges() map[changeBetween]bool {
	flowOf := map[string]string{} // a forest in which the topics of one flow have the same root
	root := func(topic string) string {
		for flowOf[topic] != "" {
			topic = flowOf[topic]
		}
		return topic
	}
	for _, l := range s.Links {
		for _, step := range l.FollowUp().In {
			if a, b := root(l.From.Topic), root(step.Topic); a != b {
				flowOf[b] = a
			}
		}
	}
	unused := map[changeBetween]bool{}
	for _, c := range s.forms.changes {
		if !c.isProven && len(c.twins) >= minKeys && root(c.from.topic) != root(c.to.topic) {
			unused[c.changeBetween] = true
		}
	}
	return unused
}

package flows

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A family is a kind of key: those with one prefix, those without, trace IDs, or the values of an identity.
type family struct {
	prefix   string
	trace    bool
	identity int // its position in Survey.identities, counted from 1
}

// hides reports whether f's prefix also matches the keys of another family.
func (f family) hides(other family) bool {
	return f != other && !f.trace && !other.trace && f.identity+other.identity == 0 && strings.HasPrefix(other.prefix, f.prefix)
}

// A name is a key, a trace ID or the value of an identity.
type name struct {
	family
	text string
	hash int64 // the keyed hash, for the value of an identity
}

func (n name) isSampled(oneIn uint64) bool {
	if n.identity > 0 {
		return isSampled(n.hash, oneIn)
	}
	if n.trace {
		return n.text != "" && trail.KeyHash(n.text)%oneIn == 0
	}
	return n.text != "" && trail.SampleHash(n.text)%oneIn == 0
}

// A part is the keys of one family in one step.
type part struct {
	step trail.FlowStep
	family
}

// An index lists the messages of each key, for the topics whose sample includes one key in oneIn.
type index struct {
	oneIn    uint64
	byName   map[name][]*seen // oldest first
	names    map[*seen][]name
	keys     map[part]int // distinct ones
	returns  map[part]int // occasions
	messages map[trail.FlowStep][]*seen
}

func joinKeys(keys []string) string { return strings.Join(keys, " ") }

// prefixOf returns the text before a key's number, such as "order-". A key that is all hexadecimal, such as a UUID, has none.
func prefixOf(key string) string {
	digit := strings.IndexAny(key, "0123456789")
	if digit < 0 {
		digit = len(key)
	}
	if end := strings.LastIndexAny(key[:digit], "-_:/#."); end >= 0 && strings.Trim(key[:end], "abcdefABCDEF-") != "" {
		return key[:end+1]
	}
	if digit == len(key) || digit > 0 && len(key) >= minHexKey && strings.Trim(key, "0123456789abcdefABCDEF-") == "" {
		return ""
	}
	return key[:digit]
}

type indexKey struct {
	oneIn     uint64
	discovery bool
}

// index returns the index in which links are discovered at a sampling rate. In it, the forms of a value have one name.
func (s *Survey) index(oneIn uint64) *index {
	if len(s.identities)+len(s.forms.keys) == 0 {
		return s.keyIndex(oneIn)
	}
	key := indexKey{oneIn, true}
	if s.indexes[key] == nil {
		s.indexes[key] = s.newIndex(oneIn, func(m *seen) []name {
			own := slices.DeleteFunc(s.keyNames(m), func(n name) bool { return !n.trace && s.isInIdentity(m.Topic, n.family) })
			for i, n := range own {
				if first, ok := s.forms.keys[n.text]; ok && !n.trace {
					own[i] = name{family: s.familyOf(first), text: first}
				}
			}
			return append(own, s.identityNames(m)...)
		})
	}
	return s.indexes[key]
}

// keyIndex returns the index of keys and trace IDs at a sampling rate.
func (s *Survey) keyIndex(oneIn uint64) *index {
	key := indexKey{oneIn: oneIn}
	if s.indexes[key] == nil {
		s.indexes[key] = s.newIndex(oneIn, s.keyNames)
	}
	return s.indexes[key]
}

func (s *Survey) keyNames(m *seen) []name {
	if m.onlyByID {
		return nil
	}
	names := make([]name, 0, len(m.Keys)+1)
	for _, key := range m.Keys {
		names = append(names, name{family: s.familyOf(key), text: key})
	}
	return append(names, name{family: family{trace: true}, text: m.TraceIn})
}

func (s *Survey) newIndex(oneIn uint64, namesOf func(*seen) []name) *index {
	x := &index{oneIn: oneIn, byName: map[name][]*seen{}, names: map[*seen][]name{}, keys: map[part]int{}, returns: map[part]int{},
		messages: map[trail.FlowStep][]*seen{}}
	for _, m := range s.messages {
		if s.oneIn[m.Topic] > oneIn {
			continue
		}
		for _, n := range namesOf(m) {
			isRepeated := len(x.byName[n]) > 0 && x.byName[n][len(x.byName[n])-1] == m
			if n.isSampled(oneIn) && !isRepeated {
				x.byName[n], x.names[m] = append(x.byName[n], m), append(x.names[m], n)
			}
		}
		if len(x.names[m]) > 0 {
			x.messages[m.step] = append(x.messages[m.step], m)
		}
	}
	for n, all := range x.byName {
		x.count(n, all)
	}
	return x
}

// families returns the function that assigns keys to families. A prefix forms a family only if it distinguishes the keys within one
// message. Mutually exclusive prefixes, such as EU- and US-, are one kind of key.
func (s *Survey) families() func(key string) family {
	type inTopic struct{ topic, prefix string }
	messages, beside := map[inTopic]int{}, map[inTopic]map[string]int{}
	for _, m := range s.messages {
		prefixes := make([]string, len(m.Keys))
		for i, key := range m.Keys {
			prefixes[i] = prefixOf(key)
		}
		slices.Sort(prefixes)
		prefixes = slices.Compact(prefixes)
		for _, prefix := range prefixes {
			p := inTopic{m.Topic, prefix}
			messages[p]++
			if len(prefixes) == 1 || len(prefixes) > maxKeysOfCase {
				continue
			}
			if beside[p] == nil {
				beside[p] = map[string]int{}
			}
			for _, other := range prefixes {
				beside[p][other]++
			}
		}
	}
	maps.DeleteFunc(messages, func(_ inTopic, n int) bool { return n < minKeys })
	own := map[string]bool{}
	for p := range messages {
		hasAlternative := false
		for other := range messages {
			hasAlternative = hasAlternative || other.topic == p.topic && beside[p][other.prefix] == 0 && beside[other] != nil
		}
		own[p.prefix] = own[p.prefix] || beside[p][p.prefix] >= minKeys && !hasAlternative
	}
	return func(key string) family {
		if prefix := prefixOf(key); own[prefix] {
			return family{prefix: prefix}
		}
		return family{}
	}
}

// count adds a key to the totals of its steps, or removes it if it is constant.
func (x *index) count(n name, all []*seen) {
	repeats, occasions, last := map[trail.FlowStep]int{}, map[trail.FlowStep]int{}, map[trail.FlowStep]int64{}
	for _, m := range all {
		repeats[m.step]++
		if repeats[m.step] >= maxRepeats {
			delete(x.byName, n)
			return
		}
		if m.AppendedMicros-last[m.step] > sameOccasion.Microseconds() {
			occasions[m.step]++
		}
		last[m.step] = m.AppendedMicros
	}
	for step, count := range occasions {
		x.keys[part{step, n.family}]++
		x.returns[part{step, n.family}] += count
	}
}

// reuse returns on how many occasions a step has each key of a family, on average.
func (x *index) reuse(p part) float64 { return float64(x.returns[p]) / float64(max(x.keys[p], 1)) }

// chooseSteps sets the step of each message. A topic's tags are steps if a key passes from one to another, or if they lead to different topics.
func (s *Survey) chooseSteps() {
	tags := map[string]map[string]int{}
	for _, m := range s.messages {
		m.step = (trail.FlowStep{Topic: m.Topic, Tag: m.Tag})
		if tags[m.Topic] == nil {
			tags[m.Topic] = map[string]int{}
		}
		tags[m.Topic][m.Tag]++
	}
	s.split = map[string]bool{}
	for topic, counts := range tags {
		maps.DeleteFunc(counts, func(_ string, n int) bool { return n < minKeys })
		if len(counts) > 1 && len(counts) <= maxTags && counts[""] == 0 {
			s.split[topic] = s.tagsDiffer(topic, slices.Sorted(maps.Keys(counts)))
		}
	}
	for _, m := range s.messages {
		if !s.split[m.Topic] {
			m.step.Tag = ""
		}
	}
	clear(s.indexes)
}

func (s *Survey) tagsDiffer(topic string, tags []string) bool {
	x := s.index(s.oneIn[topic])
	shares := map[string][]float64{} // by other topic, for each tag
	for i, tag := range tags {
		step, met := trail.FlowStep{Topic: topic, Tag: tag}, map[string]int{}
		for _, m := range x.messages[step] {
			for other := range x.topicsMet(m) {
				met[other]++
			}
		}
		if met[topic] >= minKeys {
			return true
		}
		for other, n := range met {
			if shares[other] == nil {
				shares[other] = make([]float64, len(tags))
			}
			shares[other][i] = float64(n) / float64(len(x.messages[step]))
		}
	}
	for _, byTag := range shares {
		for i, share := range byTag {
			expected := slices.Max(byTag) * float64(len(x.messages[trail.FlowStep{Topic: topic, Tag: tags[i]}]))
			if share == 0 && expected >= minKeys {
				return true
			}
		}
	}
	return false
}

// topicsMet returns the topics of the other steps that have one of a message's keys. Only the key that is reused least counts.
func (x *index) topicsMet(m *seen) map[string]bool {
	met, least := map[string]bool{}, math.Inf(1)
	for _, n := range x.names[m] {
		if !n.trace {
			least = min(least, x.reuse(part{m.step, n.family}))
		}
	}
	for _, n := range x.names[m] {
		isReused := x.reuse(part{m.step, n.family}) > moreReused*least
		for _, other := range x.byName[n] {
			withinTopic := other.Topic == m.Topic
			if !isReused && other.step != m.step && !(withinTopic && x.reuse(part{m.step, n.family}) >= reusedFrom) {
				met[other.Topic] = true
			}
		}
	}
	return met
}

func compareSteps(a, b trail.FlowStep) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Tag, b.Tag))
}

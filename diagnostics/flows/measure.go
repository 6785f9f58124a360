package flows

import (
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A state is the progress of one sampled key on one link.
type state int

const (
	reached   state = iota
	elsewhere       // it took an alternative
	scheduled       // its next message has been sent, but not delivered
	underway        // it is still within the usual time
	late            // it may be queued behind older keys that are still arriving
	unwatched       // the sample or the trail ends before the usual time is over
	unindexed       // its follow-up may be a message whose business IDs are not in the trail
	missing
)

// A passage is a key's arrival in a link's earlier step.
type passage struct {
	*seen
	key          name
	state        state
	took         int64
	sender       string // the client that has sent its message in the later step
	times        int    // how often the later step has the key
	timesEarlier int    // and the earlier one
}

// A measurement has the passages of a link, oldest first.
type measurement struct {
	passages    []passage
	oneIn       uint64
	median, p99 int64
	followup.Pace
	unindexed   Unindexed
	lastUnknown int64 // the time of the last passage in the state unindexed
}

// arrived returns the passages that have reached the later step.
func (m *measurement) arrived() []passage {
	return slices.DeleteFunc(slices.Clone(m.passages), func(p passage) bool { return p.state != reached })
}

func (s *Survey) isExact(m *measurement) bool { return m.oneIn <= 1 && s.Whole }

func has(step trail.FlowStep, m *seen) bool {
	return m.Topic == step.Topic && (step.Tag == "" || m.Tag == step.Tag)
}

// measure follows each sampled key of a link's earlier step. Like a followup.Join, it accepts a follow-up at any time, unless the
// keys are reused. The caller must not change the result.
func (s *Survey) measure(l *Link) *measurement {
	if known := s.measured[l]; known != nil {
		return known
	}
	out := &measurement{oneIn: s.oneIn[l.From.Topic]}
	s.measured[l] = out
	for _, step := range l.FollowUp().In {
		out.oneIn = max(out.oneIn, s.oneIn[step.Topic])
	}
	x, counted := s.linkIndex(l, max(out.oneIn, 1)), map[name]bool{}
	for _, m := range s.messages {
		if !has(l.From, m) || m.AppendedMicros >= s.q.ToMicros {
			continue
		}
		var own []passage
		for _, n := range x.names[m] {
			isFollowed := l.position == 0 || l.byID() || slices.Index(m.Keys, n.text)+1 == l.position
			if isFollowed && n.family == l.family() && !counted[n] && x.byName[n] != nil {
				counted[n], own = !l.Reused, append(own, x.follow(l, m, n))
			}
		}
		if l.Reused && len(own) > 1 {
			own = []passage{slices.MinFunc(own, func(a, b passage) int { return int(a.state - b.state) })}
		}
		out.passages = append(out.passages, own...)
	}
	out.median, out.p99 = delaysOf(out.arrived())
	once := s.deliveredOnce(l, out.passages)
	out.Pace = paceOf(once, usualOf(out.passages, once), s.q.NowMicros)
	sent, absent := s.undeliveredKeys(l), 0
	for _, p := range out.passages {
		absent += order(p.state == missing && !sent[p.key.text] && s.lateness(p.AppendedMicros, out.Pace) == missing)
	}
	out.unindexed = s.shapes.unindexed(l.From, new(l.FollowUp()), s.shapes, absent*int(out.oneIn))
	for i := range out.passages {
		switch p := &out.passages[i]; {
		case p.state != missing:
		case sent[p.key.text]:
			p.state = scheduled
		case p.AppendedMicros <= out.unindexed.UntilMicros:
			p.state, out.lastUnknown = unindexed, p.AppendedMicros
		default:
			p.state = s.lateness(p.AppendedMicros, out.Pace)
		}
	}
	return out
}

// linkIndex returns the index in which a link is measured. It depends only on the link's description, which may come from an earlier survey.
func (s *Survey) linkIndex(l *Link, oneIn uint64) *index {
	if !l.byID() && !l.changesPrefix() { // a message has the same names in every such link, so they share an index
		return s.keyIndex(oneIn)
	}
	f := l.FollowUp()
	return s.newIndex(oneIn, func(m *seen) []name {
		switch {
		case has(l.From, m):
			return s.expectedNames(l, &f, m, oneIn)
		case f.IsNext(&m.Message):
			return s.carriedNames(l, &f, m)
		}
		return nil
	})
}

// expectedNames returns the names of the values that a link follows in a message of its earlier step.
func (s *Survey) expectedNames(l *Link, f *followup.Expectation, m *seen, oneIn uint64) (names []name) {
	if !l.byID() {
		// The forms of a key with a short number are not sampled together, so its follow-up may be outside the sample.
		isUnsampled := func(key string) bool { return trail.SampleHash(key)%oneIn != 0 }
		return slices.DeleteFunc(s.keyNames(m), func(n name) bool { return slices.ContainsFunc(l.Changes.Later(n.text), isUnsampled) })
	}
	if m.values == nil {
		return nil
	}
	for _, v := range s.expected(f, m.values.message()) {
		if l.position == 0 || slices.Index(m.values.keys, v.Key)+1 == l.position {
			names = append(names, l.nameOf(v))
		}
	}
	return names
}

// carriedNames returns the names of the values that a message of a link's later step follows up.
func (s *Survey) carriedNames(l *Link, f *followup.Expectation, m *seen) (names []name) {
	switch {
	case l.byID() && m.values != nil:
		for _, hash := range f.Carried(nil, m.values.message(), s.hasher) {
			names = append(names, l.nameOf(followup.Value{Hash: hash}))
		}
	case !l.byID() && !m.onlyByID:
		for _, key := range f.CarriedKeys(&m.Message) {
			names = append(names, name{family: s.familyOf(key), text: key})
		}
	}
	return names
}

// nameOf returns the name of a value on the link.
func (l *Link) nameOf(v followup.Value) name {
	if l.byID() {
		return idName(l.family(), v.Hash)
	}
	return name{family: l.family(), text: v.Key}
}

// undeliveredKeys returns the texts of the names of the scheduled and half messages for a link's later steps.
func (s *Survey) undeliveredKeys(l *Link) map[string]bool {
	keys, f := map[string]bool{}, l.FollowUp()
	for _, m := range s.undelivered {
		if !f.IsNext(&m.Message) {
			continue
		}
		for _, n := range s.carriedNames(l, &f, m) {
			keys[n.text] = true
		}
	}
	return keys
}

// lateness returns the state of a sampled key that has no follow-up.
func (s *Survey) lateness(at int64, pace followup.Pace) state {
	states := [...]state{followup.Underway: underway, followup.Queued: late, followup.Unknown: unwatched, followup.Overdue: missing}
	return states[followup.Wait{Pace: pace, NowMicros: s.q.NowMicros, Gaps: s.unread}.StateOf(at)]
}

func (x *index) follow(l *Link, m *seen, n name) passage {
	p, others := passage{seen: m, key: n, state: missing}, x.byName[n]
	if l.Reused {
		others = x.round(m, n)
	} else {
		p.timesEarlier, p.times = timesIn(l, others)
	}
	for _, o := range others {
		switch {
		case has(l.To, o) && o != m:
			p.state, p.took, p.sender = reached, o.AppendedMicros-m.AppendedMicros, o.ProducerClient
			if p.took >= 0 {
				return p
			}
		case p.state == missing && slices.ContainsFunc(l.Alternatives, func(step trail.FlowStep) bool { return has(step, o) }):
			p.state = elsewhere
		}
	}
	return p
}

// timesIn counts a key's messages in a link's two steps. Each tag of the later step counts as a separate event.
func timesIn(l *Link, ofKey []*seen) (earlier, most int) {
	if len(ofKey) < 3 { // too few for a repetition
		return 1, 1
	}
	later := map[string]int{}
	for _, m := range ofKey {
		earlier += order(has(l.From, m))
		if has(l.To, m) {
			later[m.Tag]++
			most = max(most, later[m.Tag])
		}
	}
	return earlier, most
}

// judged returns the passages that have had their usual time, so that the quick ones do not outweigh the others.
func (s *Survey) judged(m *measurement) []passage {
	return slices.DeleteFunc(slices.Clone(m.passages), func(p passage) bool {
		// While a follow-up may be unindexed, only arrivals are known. Counting them would make the step look reliable.
		return s.lateness(p.AppendedMicros, m.Pace) != missing || p.AppendedMicros <= m.lastUnknown
	})
}

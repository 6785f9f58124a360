package flows

import (
	"slices"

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
	Pace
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

// measure follows each sampled key of a link's earlier step. Like trail.Flows.Unfollowed, it accepts a follow-up at any time, unless the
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
	if l.byID() {
		return s.newIndex(oneIn, s.linkNames(l))
	}
	if l.changesPrefix() {
		return s.newIndex(oneIn, s.changedKeyNames(l, oneIn))
	}
	return s.keyIndex(oneIn)
}

// undeliveredKeys returns the texts of the names of the scheduled and half messages for a link's later steps.
func (s *Survey) undeliveredKeys(l *Link) map[string]bool {
	keys, steps := map[string]bool{}, l.FollowUp().In
	for _, m := range s.undelivered {
		if slices.ContainsFunc(steps, func(step trail.FlowStep) bool { return has(step, m) }) {
			for _, key := range append(carriedKeys(l.Changes, m.Keys), m.TraceIn) {
				keys[key] = true
			}
			if l.byID() {
				for _, n := range s.linkNames(l)(m) {
					keys[n.text] = true
				}
			}
		}
	}
	return keys
}

// lateness returns the state of a key that has no follow-up.
func (s *Survey) lateness(at int64, pace Pace) state {
	switch {
	case at+pace.UsualMicros > s.q.NowMicros:
		return underway
	case pace.isQueued(at):
		return late
	case at+pace.UsualMicros > watchedUntil(s.Periods, at):
		return unwatched
	}
	return missing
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

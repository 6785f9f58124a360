package flows

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Link connects a step to one that follows it.
type Link struct {
	From, To  trail.FlowStep
	KeyPrefix string // of the keys that are followed
	// Mixed reports that the earlier step has other keys that match KeyPrefix too.
	Mixed   bool
	ByTrace bool // the steps share trace IDs, but no keys
	Reused  bool // keys do not identify single cases, so messages are counted instead, and no key counts as stopped
	// Group is the consumer group that sends the later messages, or "" if that is unknown. Candidates then lists those that may.
	Group, GroupEvidence string
	Candidates           []string
	Producer             string // the producer group of the latest message on the link
	// Alternatives lists the steps to which keys go instead of To.
	Alternatives []trail.FlowStep
	// Predecessors lists the other steps that nearly every key passes before it reaches To, except those that lead to From.
	// To may wait for them.
	Predecessors []trail.FlowStep
	// Fields and NextFields are as in followup.Expectation. Both are empty unless business IDs are followed.
	Fields, NextFields []string
	// Changes is as in followup.Expectation. KeyForms has the prefixes of the keys that a change relates to business IDs.
	Changes  trail.PrefixChanges `json:",omitempty"`
	KeyForms []string            `json:",omitempty"`

	found    family // in which the link was discovered
	position int    // if not 0, only the key at this position in a message is followed, counted from 1
}

func (l *Link) byID() bool { return len(l.Fields) > 0 }

// family returns the family of the link's names in the index that measures it.
func (l *Link) family() family {
	if l.byID() {
		return family{identity: 1}
	}
	return family{prefix: l.KeyPrefix, trace: l.ByTrace}
}

// FollowUp returns where a key must appear so that it has not stopped.
func (l *Link) FollowUp() followup.Expectation {
	return followup.Expectation{In: append([]trail.FlowStep{l.To}, l.Alternatives...), KeyPrefix: l.KeyPrefix, ByTrace: l.ByTrace,
		Fields: l.Fields, NextFields: l.NextFields, Changes: l.Changes}
}

// join returns the search for the follow-ups of the messages that entered the link in a period.
func (l *Link) join(p Period) *followup.Join {
	return &followup.Join{Step: l.From, Expectation: l.FollowUp(), FromMicros: p.FromMicros, ToMicros: p.ToMicros,
		AcceptsUndelivered: true, SkipsArrived: true}
}

// discover sets the links.
func (s *Survey) discover(ctx context.Context) error {
	// The sparsest sample has the most topics, so it is the least likely to miss a step in between.
	rates := slices.Compact(slices.Sorted(maps.Values(s.oneIn)))
	slices.Reverse(rates)
	type search struct {
		*index
		candidates []*candidate
	}
	var searches []search
	var probes []*seen
	found := map[trail.FlowStep]bool{}
	for _, oneIn := range rates {
		x := s.index(oneIn)
		for _, step := range slices.SortedFunc(maps.Keys(x.messages), compareSteps) {
			isWholeTopic := s.split[step.Topic] && step.Tag == ""
			if found[step] || isWholeTopic {
				continue
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			all := x.candidatesFor(step)
			// Reused keys are few, so a sparse sample of them is a matter of luck. A denser one follows.
			suitsThisRate := func(c *candidate) bool {
				return !x.isReused(c) || max(s.oneIn[c.from.Topic], s.oneIn[c.to.Topic]) == oneIn
			}
			if !slices.ContainsFunc(all, suitsThisRate) {
				continue
			}
			for _, c := range all {
				for _, p := range c.probes(s.q.NowMicros) {
					probes = append(probes, p.earlier)
				}
			}
			found[step], searches = len(all) > 0, append(searches, search{x, all})
		}
	}
	if err := s.readHandlers(ctx, probes); err != nil {
		return err
	}
	var joined []*Link
	origins := s.origins()
	for _, search := range searches {
		all := slices.DeleteFunc(search.candidates, func(c *candidate) bool {
			c.findPerformer(origins, s.q.NowMicros)
			if !c.isOrdered() && !c.isRelated {
				return true
			}
			// Timing cannot link sequential keys: two unrelated producers with the same rate send each number a fixed time apart.
			isChance := !c.isRelated && (c.identity == 0 && search.mayBeChance(c) || c.identity > 0 && s.identityMayBeChance(search.index, c))
			isChance = isChance || s.changeMayBeChance(search.index, c)
			if isChance && !s.needsEvidence(c) {
				s.obstacle[c.from.Topic], s.obstacle[c.to.Topic] = Counters, Counters
			}
			return isChance
		})
		if slices.ContainsFunc(all, func(c *candidate) bool { return !s.needsEvidence(c) && c.isRelated }) {
			all = slices.DeleteFunc(all, s.needsEvidence)
		}
		chosen := search.choose(slices.Clone(all))
		for _, c := range all {
			c.contest(all)
			if slices.Contains(chosen, c) {
				s.Links = append(s.Links, s.linkOf(search.index, c, all))
			} else if slices.ContainsFunc(chosen, c.joins) {
				joined = append(joined, s.linkOf(search.index, c, all))
			}
		}
	}
	// A service may also consume an earlier step of the same chain, which is no second input.
	s.Links = append(s.Links, slices.DeleteFunc(joined, func(l *Link) bool { return s.leadsTo(l.From, l.To, map[trail.FlowStep]bool{}) })...)
	slices.SortFunc(s.Links, func(a, b *Link) int { return cmp.Or(compareSteps(a.From, b.From), compareSteps(a.To, b.To)) })
	for _, l := range s.Links { // a key that is in the earlier step no longer needs the steps that lead there
		l.Predecessors = slices.DeleteFunc(l.Predecessors, func(step trail.FlowStep) bool { return s.leadsTo(step, l.From, map[trail.FlowStep]bool{}) })
	}
	s.findAlternatives()
	for _, l := range s.Links {
		if l.found.identity > 0 {
			s.setFields(l, s.identities[l.found.identity-1])
		}
	}
	return nil
}

func (c *candidate) isOrdered() bool { return float64(c.ordered) >= mostly*float64(c.shared) }

// isLooselyOrdered reports whether a candidate with reused keys is in order far more often than the half that chance gives. If some
// of its messages lack the key, their follow-ups are paired with unrelated ones. Such a candidate needs a client or a name as evidence.
func (x *index) isLooselyOrdered(c *candidate) bool {
	return x.isReused(c) && float64(c.ordered) >= looselyOrdered*float64(c.shared)
}

func (s *Survey) needsEvidence(c *candidate) bool {
	return c.identity > 0 && s.identities[c.identity-1].needsEvidence
}

// joins reports whether the consumer that sends a step's messages needs c's message as well as that of the chosen candidate.
func (c *candidate) joins(chosen *candidate) bool {
	return c.strength == sameClient && chosen.strength == sameClient && float64(len(c.earlier)) >= mostly*float64(len(chosen.earlier))
}

// leadsTo reports whether the links form a path between two steps.
func (s *Survey) leadsTo(from, to trail.FlowStep, visited map[trail.FlowStep]bool) bool {
	visited[from] = true
	return slices.ContainsFunc(s.Links, func(l *Link) bool {
		return l.From == from && (l.To == to || !visited[l.To] && s.leadsTo(l.To, to, visited))
	})
}

// leavesKeysBehind reports whether the earlier messages usually have a second, similar key that is not passed on.
// The second key need not be in the sample, so this also relies on the share of keys that arrive, which is then about half at most.
func (s *Survey) leavesKeysBehind(x *index, c *candidate) bool {
	partly := 0
	for _, p := range c.pairs {
		if c.identity > 0 {
			partly += order(s.positionOfKey(c, p) > 0)
			continue
		}
		isLeft := func(key string) bool {
			return s.familyOf(key) == c.family && !slices.Contains(p.later.Keys, key) && s.forms.firstKey(key) != p.key
		}
		partly += order(len(p.earlier.Keys) <= maxKeysOfCase && slices.ContainsFunc(p.earlier.Keys, isLeft))
	}
	passedOn := float64(x.keys[part{c.to, c.family}]) / float64(x.keys[part{c.from, c.family}])
	return float64(partly) >= mostly*float64(len(c.pairs)) && passedOn < aboutHalf
}

// positionOfKey returns which of the earlier message's keys links a pair of an identity, counted from 1. It returns 0 unless the
// message has several keys in that identity, of which the later message has only one.
func (s *Survey) positionOfKey(c *candidate, p pair) int {
	fields, prefix := s.identities[c.identity-1].in(c.from.Topic)
	values, later := s.expected(&followup.Expectation{Fields: fields, KeyPrefix: prefix}, p.earlier.values.message()), s.identityNames(p.later)
	passed := slices.DeleteFunc(slices.Clone(values), func(v followup.Value) bool { return !slices.Contains(later, idName(c.family, v.Hash)) })
	if len(values) < 2 || len(values) > maxKeysOfCase || len(passed) != 1 {
		return 0
	}
	return slices.Index(p.earlier.values.keys, passed[0].Key) + 1
}

func (s *Survey) linkOf(x *index, c *candidate, all []*candidate) *Link {
	l := &Link{From: c.from, To: c.to, KeyPrefix: c.prefix, ByTrace: c.trace, Reused: x.isReused(c),
		Group: c.Sender.Group, GroupEvidence: c.groupEvidence(), Producer: c.producer, found: c.family}
	if s.leavesKeysBehind(x, c) {
		l.Reused, l.position = true, slices.Index(c.pairs[0].earlier.Keys, c.pairs[0].key)+1
		if c.identity > 0 {
			l.position = s.positionOfKey(c, c.pairs[0])
		}
	}
	if l.Group == "" {
		l.Candidates = c.Candidates
	}
	for _, other := range all {
		if other != c && c.isAccompaniedBy(other) {
			l.Predecessors = append(l.Predecessors, other.from)
		}
	}
	for p := range x.keys {
		l.Mixed = l.Mixed || p.step == c.from && c.hides(p.family)
	}
	s.setOwnKeyPrefix(l, c)
	return l
}

// choose returns the candidates that directly precede their step. Different messages can come from different ones.
func (x *index) choose(all []*candidate) []*candidate {
	for {
		wins, bypassed := x.vote(all)
		// A step that only some keys pass may be a detour, or a parallel step that is merely faster. Only evidence from clients or names distinguishes the two.
		doubtful := slices.IndexFunc(all, func(c *candidate) bool { return c.strength < relatedHolder && wins[c] > 0 && bypassed(c) })
		if doubtful < 0 {
			total := 0
			for _, n := range wins {
				total += n
			}
			return slices.DeleteFunc(all, func(c *candidate) bool { return wins[c] < minKeys || winsOneIn*wins[c] < total })
		}
		all = slices.Delete(all, doubtful, doubtful+1)
	}
}

// vote counts for how many messages each candidate is the best that has their key. bypassed reports whether a step that comes before
// a candidate also leads to the later step without it.
func (x *index) vote(all []*candidate) (wins map[*candidate]int, bypassed func(*candidate) bool) {
	wins = map[*candidate]int{}
	if len(all) == 0 {
		return wins, nil
	}
	type duel struct{ first, second *candidate }
	precedes, beats := map[duel]bool{}, map[duel]bool{}
	for _, first := range all {
		for _, second := range all {
			if t := timesOf(first, second); first != second && t.inOrder() {
				precedes[duel{first, second}] = true
				if x.isChain(first, second, t) {
					beats[duel{second, first}] = true
				} else {
					beats[duel{first, second}] = true
				}
			}
		}
	}
	for _, m := range x.messages[all[0].to] {
		present := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return c.earlier[m] == nil })
		if len(present) == 0 {
			continue
		}
		defeats := func(c *candidate) int {
			n := 0
			for _, other := range present {
				n += order(beats[duel{other, c}])
			}
			return n
		}
		wins[slices.MinFunc(present, func(a, b *candidate) int {
			return cmp.Or(defeats(a)-defeats(b), b.strength-a.strength, cmp.Compare(b.earlier[m].AppendedMicros, a.earlier[m].AppendedMicros))
		})]++
	}
	return wins, func(c *candidate) bool {
		return slices.ContainsFunc(all, func(first *candidate) bool {
			return precedes[duel{first, c}] && wins[first] >= max(minKeys, wins[c]/winsOneIn)
		})
	}
}

// times has the delays between three steps, for the keys that all of them have.
type times struct {
	between                 []float64 // from the first candidate to the second
	afterFirst, afterSecond []float64 // from each to the later step
	sameProducer            int       // how often one client has sent the second candidate's message and the later one
}

func timesOf(first, second *candidate) (t times) {
	for _, p := range second.pairs {
		if a := first.earlier[p.later]; a != nil {
			t.between = append(t.between, float64(p.earlier.AppendedMicros-a.AppendedMicros))
			t.afterFirst = append(t.afterFirst, float64(p.later.sentMicros()-a.AppendedMicros))
			t.afterSecond = append(t.afterSecond, float64(p.later.sentMicros()-p.earlier.AppendedMicros))
			t.sameProducer += order(p.earlier.ProducerClient == p.later.ProducerClient)
		}
	}
	return t
}

func shareAbove(values []float64, limit float64) float64 {
	n := 0
	for _, v := range values {
		n += order(v > limit)
	}
	return float64(n) / float64(max(len(values), 1))
}

func (t *times) inOrder() bool {
	return len(t.between) >= minKeys && shareAbove(t.between, 0) >= mostly
}

// pull is positive if the later step waits for the second candidate, negative if it waits for the first, and 0 if the delays do not
// show that. In a chain, a late second step delays the later one. Beside it, a late second step only shortens the time that is left.
func (t *times) pull() float64 {
	pull := rankCorrelation(t.between, t.afterFirst) + rankCorrelation(t.between, t.afterSecond)
	if math.Abs(pull) > max(minPull, pullNoise/math.Sqrt(float64(len(t.between)))) {
		return pull
	}
	return 0
}

// isChain reports whether the later step follows the second of two candidates, rather than running beside it.
func (x *index) isChain(first, second *candidate, t times) bool {
	if shareAbove(t.afterSecond, 0) < mostly { // a scheduled message was sent before it
		return false
	}
	if first.strength != second.strength && max(first.strength, second.strength) >= relatedHolder {
		return second.strength > first.strength
	}
	if pull := t.pull(); pull < 0 || pull > 0 && second.strength >= first.strength {
		return pull > 0
	}
	// If the first step has only one consumer group, and that is busy sending the second, the flow continues from the second.
	oneHandlerSendsBoth := float64(t.sameProducer) >= mostly*float64(len(t.between))
	switch {
	case first.strength != second.strength:
		return second.strength > first.strength
	case second.strength >= relatedHolder:
		return true
	case second.strength == noHolder:
		continuesFromSecond := len(first.Readers) == 1 && len(second.Readers) > 0 && !oneHandlerSendsBoth
		return second.from.Topic == second.to.Topic || continuesFromSecond || x.isRequired(first, second)
	}
	return len(first.Holders) == 1 && !oneHandlerSendsBoth
}

// isRequired reports whether many keys of the first candidate miss the second, and none of those reaches the later step.
func (x *index) isRequired(first, second *candidate) bool {
	reached := float64(len(first.earlier)) / float64(len(x.messages[first.from]))
	without := len(x.messages[first.from]) - len(x.messages[second.from])
	return reached*float64(without) >= minKeys && len(second.earlier) >= len(first.earlier)
}

// rankCorrelation returns Spearman's coefficient, from -1 to 1.
func rankCorrelation(a, b []float64) float64 {
	ranksA, ranksB, n := ranks(a), ranks(b), float64(len(a))
	var squares float64
	for i := range a {
		squares += (ranksA[i] - ranksB[i]) * (ranksA[i] - ranksB[i])
	}
	return 1 - 6*squares/(n*(n*n-1))
}

func ranks(values []float64) []float64 {
	sorted, all := slices.Sorted(slices.Values(values)), make([]float64, len(values))
	for i, v := range values {
		first, _ := slices.BinarySearch(sorted, v)
		end, _ := slices.BinarySearch(sorted, math.Nextafter(v, math.Inf(1)))
		all[i] = float64(first+end) / 2
	}
	return all
}

// findAlternatives finds the branches at which a key takes one link or another. Those of two known, different groups are independent.
func (s *Survey) findAlternatives() {
	for _, l := range s.Links {
		for _, other := range s.Links {
			independent := l.Group != "" && other.Group != "" && l.Group != other.Group
			if other != l && other.From == l.From && other.found == l.found && !l.Reused && !independent && s.excludes(l, other) {
				l.Alternatives = append(l.Alternatives, other.To)
			}
		}
		if !l.Reused {
			l.Alternatives = append(l.Alternatives, s.rareBranches(l)...)
		}
	}
}

// rareBranches returns the steps to which a link's producer sends too few keys to form a link, and only instead of the usual step.
func (s *Survey) rareBranches(l *Link) []trail.FlowStep {
	x, instead := s.index(max(s.oneIn[l.From.Topic], s.oneIn[l.To.Topic])), map[trail.FlowStep]bool{}
	for _, m := range x.messages[l.From] {
		for _, n := range x.names[m] {
			next := x.round(m, n)
			arrived := slices.ContainsFunc(next, func(o *seen) bool { return o.step == l.To })
			for _, o := range next {
				if only, known := instead[o.step]; n.family == l.found && o.ProducerGroup == l.Producer && l.Producer != "" {
					instead[o.step] = !arrived && (only || !known)
				}
			}
		}
	}
	maps.DeleteFunc(instead, func(step trail.FlowStep, only bool) bool {
		return !only || slices.ContainsFunc(s.Links, func(other *Link) bool { return other.To == step })
	})
	return slices.SortedFunc(maps.Keys(instead), compareSteps)
}

// excludes reports whether a message that leads to one link's step hardly ever leads to the other's.
func (s *Survey) excludes(a, b *Link) bool {
	x := s.index(max(s.oneIn[a.From.Topic], s.oneIn[a.To.Topic], s.oneIn[b.To.Topic]))
	var toA, toB, toBoth int
	for _, m := range x.messages[a.From] {
		for _, n := range x.names[m] {
			if n.family != a.found {
				continue
			}
			next := x.round(m, n)
			hasA := slices.ContainsFunc(next, func(o *seen) bool { return o.step == a.To })
			hasB := slices.ContainsFunc(next, func(o *seen) bool { return o.step == b.To })
			toA, toB, toBoth = toA+order(hasA), toB+order(hasB), toBoth+order(hasA && hasB)
		}
	}
	return toA > 0 && toB > 0 && bothOneIn*toBoth <= min(toA, toB)
}

// round returns the messages with a key that follow m, until its step has that key again.
func (x *index) round(m *seen, n name) []*seen {
	all := x.byName[n]
	all = all[slices.Index(all, m)+1:]
	if again := slices.IndexFunc(all, func(o *seen) bool { return o.step == m.step }); again >= 0 {
		return all[:again]
	}
	return all
}

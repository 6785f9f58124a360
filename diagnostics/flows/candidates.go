package flows

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A pair is a message, and the last one before it in another step that has the same key.
type pair struct {
	earlier, later *seen
	key            string
}

// A candidate is a step that may precede another.
type candidate struct {
	from, to trail.FlowStep
	family
	pairs   []pair // in the order of their later messages
	earlier map[*seen]*seen
	shared  int // how often a later step's message has a key of the earlier step
	ordered int // and how often in the expected order
	performer
}

func (p pair) delay() int64 { return p.later.sentMicros() - p.earlier.AppendedMicros }

func medianDelay(pairs []pair) int64 {
	delays := make([]int64, len(pairs))
	for i, p := range pairs {
		delays[i] = p.delay()
	}
	slices.Sort(delays)
	return percentile(delays, 50)
}

// percentile returns the value that some percent of a sorted list are below.
func percentile(sorted []int64, percent int) int64 { return sorted[len(sorted)*percent/100] }

// candidatesFor returns the steps that have a step's keys first, each with the family of keys that shows it best.
func (x *index) candidatesFor(to trail.FlowStep) []*candidate {
	byPart := map[part]*candidate{}
	for _, m := range x.messages[to] {
		for _, n := range x.names[m] {
			x.addPairs(byPart, m, n)
		}
	}
	best := map[trail.FlowStep]*candidate{}
	for p, c := range byPart {
		if other := best[p.step]; c.shared >= minKeys && x.keys[p] >= minKeys && (other == nil || x.compareFamilies(c, other) < 0) {
			best[p.step] = c
		}
	}
	all := slices.SortedFunc(maps.Values(best), func(a, b *candidate) int { return compareSteps(a.from, b.from) })
	all = slices.DeleteFunc(all, func(c *candidate) bool {
		return len(c.pairs) < minKeys || !c.isOrdered() && !x.isLooselyOrdered(c) || precedesOneIn*len(c.earlier) < len(x.messages[to])
	})
	if slices.ContainsFunc(all, func(c *candidate) bool { return !x.isReused(c) }) {
		all = slices.DeleteFunc(all, x.isReused)
	}
	if len(all) > maxCandidates { // the step follows one of the nearest or, failing that, the first
		slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(medianDelay(a.pairs), medianDelay(b.pairs)) })
		all = append(all[:maxCandidates-1], all[len(all)-1])
	}
	return all
}

func (x *index) isReused(c *candidate) bool { return x.reuse(part{c.from, c.family}) >= reusedFrom }

// compareFamilies puts the better of two candidates for the same steps first.
func (x *index) compareFamilies(a, b *candidate) int {
	reuse := func(c *candidate) int {
		return int(reuseSteps * (x.reuse(part{c.from, c.family}) + x.reuse(part{c.to, c.family})))
	}
	isRare := func(c, other *candidate) int { return order(rarerFamily*c.shared < other.shared) }
	return cmp.Or(isRare(a, b)-isRare(b, a), order(x.isReused(a))-order(x.isReused(b)), order(a.trace)-order(b.trace),
		a.identity-b.identity, reuse(a)-reuse(b), b.shared-a.shared, cmp.Compare(a.prefix, b.prefix))
}

func order(last bool) int {
	if last {
		return 1
	}
	return 0
}

// addPairs relates a message to the other steps that have one of its keys.
func (x *index) addPairs(byPart map[part]*candidate, m *seen, n name) {
	all := x.byName[n]
	at := slices.Index(all, m)
	if at < 0 { // the key is constant
		return
	}
	before, after := map[trail.FlowStep]*seen{}, map[trail.FlowStep]*seen{}
	for _, other := range all[:at] {
		before[other.step] = other
	}
	for _, other := range slices.Backward(all[at+1:]) {
		after[other.step] = other
	}
	steps := maps.Clone(after)
	maps.Copy(steps, before)
	delete(steps, m.step)
	for step := range steps {
		p := part{step, n.family}
		if byPart[p] == nil {
			byPart[p] = &candidate{from: step, to: m.step, family: n.family, earlier: map[*seen]*seen{}}
		}
		c, earlier, next := byPart[p], before[step], after[step]
		if earlier != nil {
			c.pairs, c.earlier[m] = append(c.pairs, pair{earlier, m, n.text}), earlier
		}
		var ordered bool
		if again := after[m.step]; x.reuse(p) >= reusedFrom || x.reuse(part{m.step, n.family}) >= reusedFrom {
			// Any message has an earlier one with a reused key. If they are unrelated, the next one is nearer half of the time.
			ordered = earlier != nil && (next == nil || m.AppendedMicros-earlier.AppendedMicros < next.AppendedMicros-m.AppendedMicros)
		} else {
			// In a loop, the first message of this step precedes the other step, and that is still in order.
			ordered = earlier != nil || again != nil && again.AppendedMicros > next.AppendedMicros
		}
		c.shared, c.ordered = c.shared+1, c.ordered+order(ordered)
	}
}

// sharesTraces reports whether many pairs have a trace in common. One long trace does not count, because it can hold unrelated work.
func (c *candidate) sharesTraces() bool {
	shared := map[string]bool{}
	for _, p := range c.pairs {
		if trace := p.earlier.TraceIn; trace != "" && trace == p.later.TraceIn {
			shared[trace] = true
		}
	}
	return len(shared) >= minKeys
}

// mayBeChance reports whether the later step's keys look like an independent counter: numbers in order, with none left out. Two counters
// have the same keys without being related.
func (x *index) mayBeChance(c *candidate) bool {
	return c.looksCounted(x.oneIn, numberIn)
}

// keepsIrregularPace reports whether the earlier messages come at irregular intervals, and each later one follows far more precisely
// than those vary. Two unrelated counters stay in step only if both are regular.
func (c *candidate) keepsIrregularPace(oneIn uint64) bool {
	var times, gaps, delays []int64
	for _, p := range oldestOfEachBatch(c.pairs) {
		times, delays = append(times, p.earlier.AppendedMicros), append(delays, p.delay())
	}
	slices.Sort(times)
	slices.Sort(delays)
	for i := 1; i < len(times); i++ {
		gaps = append(gaps, times[i]-times[i-1])
	}
	slices.Sort(gaps)
	// A sample makes any pace look irregular. Only its shortest gaps are between consecutive messages.
	gaps = gaps[:len(gaps)/int(oneIn)]
	if len(gaps) < minBaseline {
		return false
	}
	short, long := percentile(gaps, shortGapPercentile), percentile(gaps, longGapPercentile)
	jitter := max(percentile(delays, 75)-percentile(delays, 25), time.Millisecond.Microseconds())
	isIrregular := long-short > max(long/irregularity, irregularity*jitter)
	return isIrregular && percentile(delays, 50) < long
}

// numberIn returns the number at the end of a key.
func numberIn(key string) (int64, bool) {
	n, err := strconv.ParseInt(key[len(strings.TrimRight(key, "0123456789")):], 10, 64)
	return n, err == nil
}

// looksCounted is mayBeChance for a function that returns the number of each key, of which one in oneIn is sampled.
func (c *candidate) looksCounted(oneIn uint64, numberOf func(key string) (int64, bool)) bool {
	first := c.pairs[0].later
	if c.sharesTraces() || c.from.Topic == c.to.Topic || first.Timing == trail.TimingFired || len(c.pairs) > batchFrom*len(c.earlier) {
		return false
	}
	var numbers []int64
	ascending, consecutive := 0, 0
	for _, p := range c.pairs {
		n, ok := numberOf(p.key)
		if !ok {
			return false
		}
		if len(numbers) > 0 && n > numbers[len(numbers)-1] {
			ascending++
			consecutive += order(n-numbers[len(numbers)-1] <= 1+sampledHole*int64(oneIn-1))
		}
		numbers = append(numbers, n)
	}
	allowedHoles := (1 - mostly) * float64(ascending)
	if oneIn > 1 { // the share of holes varies more in a small sample
		allowedHoles += math.Sqrt(float64(ascending)) / 2
	}
	isInOrder := float64(ascending) >= mostly*float64(len(numbers))
	return isInOrder && float64(ascending-consecutive) <= allowedHoles
}

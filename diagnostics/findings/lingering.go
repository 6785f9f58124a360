package findings

import (
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// In a quiet queue a remoting consumer commits seconds after it has finished a message, so the bounds of its hold time
// are too wide to show a slowdown. Now and then, however, a second message follows closely, and the commit that comes
// with the next pull shows whether the first was finished. The rule in this file adds up those rare exact observations;
// see signals.Ages.

// ages holds the counters of signals.Ages for a bucket or a slot.
type ages struct {
	messages       float32
	within, longer [len(signals.AgeEdges)]float32
}

func (a *ages) add(other *ages) {
	a.messages += other.messages
	for i := range a.within {
		a.within[i] += other.within[i]
		a.longer[i] += other.longer[i]
	}
}

func agesOf(s *signals.Ages) (a ages) {
	a.messages = float32(s.Messages)
	for i := range a.within {
		a.within[i], a.longer[i] = float32(s.Within[i]), float32(s.Longer[i])
	}
	return a
}

// A slowAge is the message age above which a group counts as slower than its baseline.
type slowAge struct {
	edge  int     // index into signals.AgeEdges; in the baseline, most messages take less than the previous edge
	share float64 // upper estimate of the share of baseline messages that were seen to exceed the edge
}

// slowAge derives a slowAge from the baseline. ok is false for clients that do not commit with each pull, because all
// their messages appear to take long.
func (b *groupBaseline) slowAge() (y slowAge, ok bool) {
	var usual ages
	for i := range b.slots {
		usual.add(&b.slots[i].ages)
	}
	for k := range len(signals.AgeEdges) - 1 {
		if usual.within[k] >= 2*usual.longer[k]+2 {
			return slowAge{k + 1, float64((usual.longer[k+1] + 0.5) / usual.messages)}, true
		}
	}
	return slowAge{}, false
}

// expected returns how many of the messages in a would exceed the edge at the baseline's rate.
func (y slowAge) expected(a *ages) float64 { return y.share * float64(a.messages) }

func (y slowAge) hits(a *ages) float64 { return float64(a.longer[y.edge]) }

// suspects reports whether more messages exceeded the edge than expected, and few were seen to finish within it.
func (y slowAge) suspects(a *ages) bool {
	return y.hits(a) >= 2+3*y.expected(a) && 2*a.within[y.edge] <= a.longer[y.edge]
}

// recentAges sums the newest n buckets of some consumers, without those in which they were warming up.
func (g *group) recentAges(n int, among ...*consumer) (sum ages, buckets series[ages]) {
	buckets = make(series[ages], n)
	for _, c := range among {
		recent := c.buckets.last(n)
		for i := range recent {
			back := len(recent) - i
			if c.joined == 0 || g.start(back)-c.joined > (warmUp-1)*stepMicros {
				buckets[n-back].add(&recent[i].ages)
				sum.add(&recent[i].ages)
			}
		}
	}
	return sum, buckets
}

// loaded reports whether a burst, a backlog, a hot queue or a rebalance in the newest buckets, or just before, could
// explain longer waits.
func (g *group) loaded(n normal, buckets int) bool {
	// exceeds reports whether a count is well above a rate, beyond chance.
	exceeds := func(count, rate float64, buckets int) bool {
		usual := rate * stepSeconds * float64(buckets)
		return count > 1.3*usual+4*math.Sqrt(usual)
	}
	return exceeds(g.buckets.last(buckets+window).max(arrived), n.arrivals, 1) ||
		float64(g.buckets.now().online) < n.online ||
		float64(g.buckets.now().backlog) > 20+2*commitInterval*n.arrivals ||
		slices.ContainsFunc(g.consumers, func(c *consumer) bool {
			return exceeds(c.buckets.last(window).sum(delivered), n.busiest, window)
		})
}

// findLingering finds a slowdown of remoting consumers that is too small for their hold times to show.
func (g *group) findLingering(n normal, among []*consumer) (slow []*consumer, f *Finding) {
	y, ok := g.baseline.slowAge()
	since, length := g.lingersSince, longWindow+1
	g.lingersSince = 0
	if since > 0 {
		length = max(length, min(int((g.now-since)/stepMicros), history/2))
	}
	if !ok || len(g.buckets) < length || g.sharesQueues() || g.loaded(n, length) {
		return nil, nil
	}
	slow = slices.DeleteFunc(slices.Clone(among), func(c *consumer) bool {
		own, _ := g.recentAges(length, c)
		return !y.suspects(&own)
	})
	// If every consumer is slow, each may have too few observations to be suspected.
	all, buckets := g.recentAges(length, among...)
	some := all
	if len(slow) > 0 {
		some, buckets = g.recentAges(length, slow...)
	}
	hit := func(a *ages) bool { return y.hits(a) > 0 }
	first := slices.IndexFunc(buckets, func(a ages) bool { return hit(&a) })
	// typical is the highest edge that at least 60% of the slow messages exceed. A consumer that only pauses also has
	// many messages that finish within that edge.
	typical := y.edge
	for typical+1 < len(signals.AgeEdges) && some.longer[typical+1] >= 0.6*some.longer[y.edge] {
		typical++
	}
	expected := y.expected(&some)
	starts := y.hits(&some) >= 5+3*expected+3*math.Sqrt(expected) && buckets.count(hit) >= 4 &&
		length-first >= window && buckets.last(2).count(hit) > 0 && some.within[typical] <= 0.3*some.longer[typical]
	// If the hold times show the change, consumer.isSlow has already weighed it against the load.
	threshold := reference{n.atLeast, n.atMost, n.busiest}.threshold()
	hidden := func(c *consumer) bool { return c.buckets.last(window).quantile(0.25, atLeast) < threshold }
	starts = starts && (len(slow) == 0 || slices.ContainsFunc(slow, hidden))
	stays := since > 0 && y.suspects(&some) && buckets.last(longWindow).count(hit) > 0
	if !starts && !stays {
		return nil, nil
	}
	if since == 0 {
		since = g.start(length - first)
	}
	g.lingersSince = since
	members, others := groupPage(g.name, membersTab), without(among, slow)
	rest, _ := g.recentAges(length, others...)
	// ifSlow is how many of the other consumers' messages would exceed the edge if those consumers were slow too.
	ifSlow := y.hits(&some) / float64(some.messages) * float64(rest.messages)
	f = g.finding(GroupSlow, Major, since, slow...).
		set("hold", signals.AgeEdges[typical], "rate", ratio(float64(some.messages), float64(length)*stepSeconds)).
		addEvidence("hold-rose", members, "usual", signals.AgeEdges[y.edge-1])
	switch {
	case len(slow) == 0 || rest.messages == 0 || y.hits(&rest) >= max(2, ifSlow/4)+3*y.expected(&rest):
		f.Consumers, slow = nil, among
		f.setNext("check-dependency", groupPage(g.name, checkTab))
	case len(slow) <= len(others) && y.hits(&rest) <= ifSlow/10+y.expected(&rest) &&
		ifSlow+float64(rest.within[y.edge]) >= 8:
		f.Code = ConsumerSlow
		f.addEvidence("peers-faster", members, "others", signals.AgeEdges[y.edge]).
			setNext("inspect-slow", groupPage(g.name, checkTab))
		g.nameDifference(f, slow, others)
	case g.now-since < (longWindow+1)*stepMicros:
		return slow, nil
	default:
		f.Code = BusiestSlow
		f.addEvidence("peers-less-loaded", members).setNext("compare-consumers", groupPage(g.name, checkTab))
	}
	g.describeLoad(f, n, slow)
	return slow, f
}

package findings

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// A hold time is elevated only if it is at least slowFactor times the usual one, and at least minSlowdown seconds
// longer. See reference.threshold.
const (
	slowFactor  = 3
	minSlowdown = 0.2
)

// headroom is the multiple of its usual rate that a consumer is assumed to be able to handle.
const headroom = 1.15

// warmUp is the number of buckets for which a new consumer may be slow because it is compiling code or opening
// connections.
const warmUp = 3

// A reference is the speed to compare a consumer with: its group's baseline or, until there is one, its fastest peers.
type reference struct {
	atLeast, atMost float64 // the hold time in seconds
	rate            float64 // messages per second that one consumer is known to handle
}

// threshold returns the hold time from which a consumer is slower than the reference.
func (r reference) threshold() float64 {
	return max(slowFactor*r.atLeast, 1.5*r.atMost, r.atMost+minSlowdown)
}

// capacity returns a lower bound on the messages per second that a consumer of the reference's speed can complete.
// Such a consumer has at least one thread, and is assumed to have a little headroom.
func (r reference) capacity() float64 { return max(headroom*r.rate, ratio(0.5, r.atMost)) }

// peerReference derives a reference from the last n buckets of the given consumers. ok is false if none of them has a
// known hold time and at least three completions in those buckets.
func peerReference(among []*consumer, n int) (r reference, ok bool) {
	var lows, highs []float64
	for _, c := range among {
		recent := c.buckets.last(n)
		if high := recent.median(atMost); high >= 0 && recent.sum(completed) >= 3 {
			lows, highs = append(lows, recent.median(atLeast)), append(highs, high)
			r.rate = max(r.rate, recent.rate(completed))
		}
	}
	r.atLeast, r.atMost = quantile(0.5, lows), quantile(0.5, highs)
	return r, len(highs) > 0
}

// waitFromLoad returns, for each of the consumer's buckets, how long messages would have waited in it because of load
// alone if it were as fast as the reference. It simulates a queue that is fed with the actual deliveries. The
// simulated backlog starts at the real one and never exceeds it, so any backlog from before the history counts as
// load.
func (c *consumer) waitFromLoad(g *group, r reference) []float64 {
	capacity := r.capacity()
	// A rate that the consumer sustained earlier is also a lower bound on its capacity.
	for end := window; end <= len(c.buckets)-window; end += 3 {
		capacity = max(capacity, 0.6*c.buckets[end-window:end].median(completed)/stepSeconds)
	}
	waits := make([]float64, len(c.buckets))
	groups := g.buckets.last(len(c.buckets))
	backlog := math.Inf(1)
	for i := range c.buckets {
		b := &c.buckets[i]
		served := capacity * stepSeconds
		served += math.Sqrt(served) // allows for random arrivals
		if backlog > 2*served && capacity == headroom*r.rate {
			// The headroom is only an assumption, so during a backlog the measured rate replaces it.
			served = min(served, max(0.9*r.rate*stepSeconds, float64(b.completed)))
		}
		before := backlog
		backlog = max(0, backlog+float64(b.delivered)-served)
		actual := float64(b.inFlight)
		if g.sharesQueues() { // such consumers fetch larger batches while messages are waiting
			actual = max(actual, float64(groups[i].backlog))
		}
		waits[i] = max(before, backlog) / capacity // infinite in the first bucket
		backlog = min(backlog, actual)
	}
	return waits
}

// draining reports whether the consumer is working off a backlog at no less than its usual rate.
func (c *consumer) draining(g *group, r reference) bool {
	recent, groups := c.buckets.last(window+1), g.buckets.last(window+1)
	done := recent[1:].sum(completed)
	shrunk := float64(recent[0].inFlight - recent.now().inFlight)
	if recent.now().inFlight > 0 && float64(groups.now().backlog) > 1.5*float64(recent.now().inFlight) {
		// Its buffer may be refilled from the backlog at the broker.
		shrunk = max(shrunk, float64(groups[0].backlog-groups.now().backlog)/float64(len(g.consumers)))
	}
	return shrunk > max(0.15*done, 2*math.Sqrt(done)) && recent[1:].rate(completed) >= 0.8*min(r.rate, r.capacity())
}

// offsetStuck reports whether a consumer that commits offsets has not moved one for most of the window. Its hold time
// is then only the age of its first message, and shows nothing about the others.
func (c *consumer) offsetStuck() bool {
	recent := c.buckets.last(window - 2)
	return !c.acksEachMessage() && recent.count(func(b *consumerBucket) bool {
		return b.atMost >= 0 &&
			b.completed > b.retries
	}) == 0
}

// isSlow reports whether the consumer's hold time has been elevated throughout the window for a reason other than
// load. It also updates slowSince.
func (c *consumer) isSlow(g *group, r reference) bool {
	threshold := r.threshold()
	elevated := func(b *consumerBucket) bool { return float64(b.atLeast) >= threshold }
	recent := c.buckets.last(window)
	if c.slowSince > 0 && (len(c.buckets) <= window || recent.count(elevated) >= 2 && !c.draining(g, r)) {
		return true
	}
	c.slowSince = 0
	if len(c.buckets) <= window || c.joined > 0 && g.now-c.joined < (window+warmUp)*stepMicros ||
		recent.count(elevated) < window/2 || c.draining(g, r) || c.idleBuckets() >= window-2 || c.offsetStuck() {
		return false
	}
	waits := c.waitFromLoad(g, r)[len(c.buckets)-window:]
	slow, fast := 0, 0
	for i := range recent {
		if hold := float64(recent[i].atLeast); hold >= threshold+1.5*waits[i] {
			slow++
		} else if hold >= 0 {
			fast++
		}
	}
	// Buckets without a sample are neutral, because a quiet consumer has many.
	if fast > 1 || slow < window/2 || recent.last(2).count(elevated) == 0 || c.buckets.run(elevated) < window-1 {
		return false
	}
	rising := func(b *consumerBucket) bool { return float64(b.atLeast) > max(1.5*r.atLeast, r.atMost) }
	c.slowSince = g.start(max(c.buckets.run(rising), c.buckets.run(elevated)))
	return true
}

// findSlow finds the consumers that have slowed down, and what sets them apart from the others.
func (g *group) findSlow(n normal, among []*consumer) (slow []*consumer, f *Finding) {
	r, ok := reference{n.atLeast, n.atMost, n.busiest}, n.known
	if !ok {
		r, ok = peerReference(fastest(among), window)
	}
	for _, c := range among {
		if ok && c.isSlow(g, r) {
			slow = append(slow, c)
		}
	}
	if len(slow) == 0 {
		return nil, nil
	}
	since, holds, rates := g.now, []float64{}, []float64{}
	for _, c := range slow {
		since = min(since, c.slowSince)
		hold := c.buckets.last(3).max(atLeast)
		if hold < r.threshold() { // it is recovering, or has no recent sample
			hold = c.buckets.last(window).max(atLeast)
		}
		holds = append(holds, hold)
		rates = append(rates, c.buckets.last(window).rate(completed))
	}
	hold, rate := quantile(0.5, holds), quantile(0.5, rates)
	members := groupPage(g.name, membersTab)
	f = g.finding(GroupSlow, Major, since, slow...).set("hold", duration(hold), "rate", rate)
	if n.known {
		f.addEvidence("hold-rose", members, "usual", duration(n.atMost))
	}
	switch fine, verdict := g.comparePeers(r, slow, without(among, slow)); {
	case verdict == peersFaster:
		f.Code = ConsumerSlow
		f.addEvidence("peers-faster", members, "others", duration(fine.atMost)).
			setNext("inspect-slow", groupPage(g.name, checkTab))
		g.nameDifference(f, slow, without(among, slow))
	case verdict == peersPending && g.now-since < (longWindow+1)*stepMicros:
		return slow, nil
	case !n.known:
		return slow, nil // without a baseline, only faster peers show that a consumer is slow
	case verdict == peersSlow || len(g.consumers) == 1:
		f.Consumers = nil
		f.setNext("check-dependency", groupPage(g.name, checkTab))
		if !slices.ContainsFunc(slow, func(c *consumer) bool { return !c.joinedAround(since) }) {
			f.addEvidence("all-restarted", members).setNext("check-rollout", members)
		}
	default:
		f.Code = BusiestSlow
		f.addEvidence("peers-less-loaded", members).setNext("compare-consumers", groupPage(g.name, checkTab))
	}
	g.describeLoad(f, n, slow)
	return slow, f
}

// fastest returns the faster half, rounded up, of the consumers whose hold time is known.
func fastest(among []*consumer) []*consumer {
	holds := map[*consumer]float64{}
	timed := slices.DeleteFunc(slices.Clone(among), func(c *consumer) bool {
		holds[c] = c.buckets.last(window).median(atMost)
		return holds[c] < 0
	})
	slices.SortStableFunc(timed, func(a, b *consumer) int { return int(math.Copysign(1, holds[a]-holds[b])) })
	return timed[:(len(timed)+1)/2]
}

type peerVerdict int

const (
	peersSlow    peerVerdict = iota // the other consumers have slowed down too, or there are none
	peersFaster                     // they would handle the slow consumers' load without delay
	peersPending                    // some may be slowing down
	peersUnclear                    // they have too little load for a comparison
)

// comparePeers compares the slow consumers with the other consumers of the group. It returns the speed of those that
// have not slowed down, and the result of the comparison.
func (g *group) comparePeers(r reference, slow, others []*consumer) (reference, peerVerdict) {
	var fine, slower []*consumer
	y, measurable := g.baseline.slowAge()
	for _, c := range others {
		recent := c.buckets.last(window - 2)
		if recent.sum(delivered)+recent.sum(completed) == 0 && recent.now().inFlight == 0 {
			continue
		}
		// A peer that takes over a slow consumer's share queues more, without being slower itself.
		waits := c.waitFromLoad(g, r)[len(c.buckets)-len(recent):]
		elevated := 0
		for i := range recent {
			if float64(recent[i].atLeast) > max(2*r.atLeast, 1.2*r.atMost)+0.002+1.5*waits[i] {
				elevated++
			}
		}
		// Load cannot explain a long hold time together with far fewer completions than usual.
		crawls := recent.median(atLeast) >= r.threshold() && recent.rate(completed) < 0.3*r.rate
		own, _ := g.recentAges(longWindow, c)
		if 2*elevated > len(recent) || crawls || measurable && y.suspects(&own) {
			slower = append(slower, c)
		} else {
			fine = append(fine, c)
		}
	}
	p, ok := peerReference(fine, window-2)
	switch {
	case len(fine) == 0, len(slower) > 0 && len(slower) >= len(fine) && !g.farSlower(slow, slower):
		return p, peersSlow
	case !ok:
		return p, peersPending
	}
	for _, c := range slow {
		recent := c.buckets.last(window)
		rate := recent.rate(completed)
		piling := recent.sum(delivered)-recent.sum(completed) > 0.2*recent.sum(delivered)
		full := float64(recent.now().inFlight) > 20*rate
		switch {
		case recent.last(3).max(atLeast) < slowFactor*p.atMost:
			return p, peersPending
		case rate < 0.7*max(p.rate, ratio(1, p.atMost)):
			// It completes fewer messages than its peers can.
		case piling || full || rate > 1.25*p.rate && !c.acksEachMessage():
			return p, peersUnclear
		}
	}
	return p, peersFaster
}

// farSlower reports whether each consumer in slow completes less than a third as many messages as each one in others.
func (g *group) farSlower(slow, others []*consumer) bool {
	most, least := 0.0, math.Inf(1)
	for _, c := range slow {
		most = max(most, c.buckets.last(window).rate(completed))
	}
	for _, c := range others {
		least = min(least, c.buckets.last(window).rate(completed))
	}
	return most < least/slowFactor
}

// joinedAround reports whether the consumer joined after the given time, or less than four buckets before it.
func (c *consumer) joinedAround(micros int64) bool {
	return c.joined > 0 && c.joined > micros-4*stepMicros
}

// nameDifference refines a ConsumerSlow finding if the slow consumers share an attribute that none of the others has.
func (g *group) nameDifference(f *Finding, slow, others []*consumer) {
	// Consumers that have just joined are not known to be fast.
	others = slices.DeleteFunc(slices.Clone(others), func(c *consumer) bool {
		return c.Protocol == "" || c.joined > 0 && g.now-c.joined < (history/2)*stepMicros &&
			c.joined > f.SinceMicros-4*stepMicros
	})
	only := func(attribute func(*consumer) string) (string, bool) {
		value := attribute(slow[0])
		differs := func(c *consumer) bool { return attribute(c) != value }
		return value, value != "" && !slices.ContainsFunc(slow, differs) && len(others) > 0 &&
			!slices.ContainsFunc(others, func(c *consumer) bool { return !differs(c) })
	}
	// If the whole group is new, a recent start does not set the slow consumers apart.
	established := slices.ContainsFunc(others,
		func(c *consumer) bool { return c.seen <= slow[0].seen-window*stepMicros })
	members := groupPage(g.name, membersTab)
	if value, ok := only((*consumer).version); ok {
		f.Code = VersionSlow
		f.set("version", value).setNext("roll-back", members)
	} else if value, ok := only((*consumer).network); ok {
		f.Code = NetworkSlow
		f.set("network", value).setNext("check-network", members)
	} else if established && !slices.ContainsFunc(slow, func(c *consumer) bool {
		return !c.joinedAround(cmp.Or(c.slowSince, f.SinceMicros))
	}) {
		f.Code = RolloutSlow
		f.setNext("check-rollout", members)
	}
}

func (c *consumer) version() string { return strings.TrimSpace(c.Language + " " + c.Version) }

// network returns the consumer's /16 or /48 network. Kubernetes assigns a /24 to each node, so longer prefixes would
// separate nodes instead of sites.
func (c *consumer) network() string {
	addr, err := netip.ParseAddr(signals.HostOf(c.Addr))
	if err != nil {
		return ""
	}
	addr, bits := addr.Unmap().WithZone(""), 48
	if addr.Is4() {
		bits = 16
	}
	return netip.PrefixFrom(addr, bits).Masked().String()
}

// describeLoad adds evidence to f where it applies: that arrivals are normal, and that the backlog is growing or else
// that the slowdown was gradual.
func (g *group) describeLoad(f *Finding, n normal, slow []*consumer) {
	recent := g.buckets.last(window)
	in, out := recent.rate(arrived), recent.rate(processed)
	queues := groupPage(g.name, queuesTab)
	if n.known && in <= 1.3*n.arrivals {
		f.addEvidence("arrivals-normal", queues, "in", in, "usualIn", n.arrivals)
	}
	if growth := in - out; growth > 0.1*in && recent.now().backlog > recent[0].backlog {
		f.addEvidence("backlog-grows", queues, "in", in, "out", out)
	} else if slow[0].ramps() {
		f.addEvidence("gradual", groupPage(g.name, membersTab))
	}
}

// ramps reports whether the median hold time rose by more than 20% from each third of the last 90 seconds to the next.
func (c *consumer) ramps() bool {
	recent := c.buckets.last(3 * window)
	if len(recent) < 3*window {
		return false
	}
	first, second, third := recent[:window].median(atLeast), recent[window:2*window].median(atLeast),
		recent[2*window:].median(atLeast)
	return first > 0 && second > 1.2*first && third > 1.2*second
}

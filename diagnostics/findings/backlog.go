package findings

import (
	"math"
	"slices"
)

// growing reports whether the group's backlog has grown throughout the long window, by more than noise would explain.
func (g *group) growing() bool {
	if len(g.buckets) <= longWindow {
		return false
	}
	recent := g.buckets.last(longWindow + 1)
	in := recent[1:].sum(arrived)
	growth := float64(recent.now().backlog - recent[0].backlog)
	if growth < max(20, 0.08*in, 3*math.Sqrt(in)) || float64(recent.now().backlog) < in/longWindow {
		return false
	}
	// Periodic commits give the backlog a sawtooth shape, so require each part of the window to grow by only a
	// fraction of the mean.
	steady := 0.2 * growth / longWindow
	return g.buckets.sustained(func(from, to int) bool {
		return float64(g.buckets[to-1].backlog-g.buckets[from-1].backlog) > steady*float64(to-from)
	})
}

// findBacklogCause explains a growing backlog when no consumer is at fault. It recommends more consumers only if
// arrivals rose and the hold time had not risen before.
func (g *group) findBacklogCause(n normal) *Finding {
	recent := g.buckets.last(longWindow)
	in, out := recent.rate(arrived), g.buckets.last(window).rate(processed)
	stays := g.behindSince > 0 && in > 0.97*out && float64(recent.now().backlog) > max(20, 2*commitInterval*out)
	if !stays && !g.growing() || len(g.consumers) == 0 {
		g.behindSince = 0
		return nil
	}
	if g.behindSince == 0 {
		start := len(g.buckets) - 1
		for start > 1 && g.buckets[start].backlog > g.buckets[max(0,
			start-2)].backlog+float32(0.1*(in-out)*stepSeconds) {
			start--
		}
		g.behindSince, g.wasSlower = g.start(len(g.buckets)-1-start), g.slowerBefore(n, len(g.buckets)-1-start)
	}
	queues := groupPage(g.name, queuesTab)
	f := g.finding(FallingBehind, Major, g.behindSince).set("in", in, "out", out, "usualIn", n.arrivals)
	if in > out {
		f.addEvidence("backlog-grows", queues)
	}
	hot, share := g.hottest()
	online := float64(len(g.consumers))
	switch {
	case hot != nil:
		f.Code = HotQueue
		f.set("topic", hot.Topic, "broker", hot.Broker, "queue", hot.QueueID, "share", share)
		f.addEvidence("one-owner", queues, "consumer", hot.Consumer).
			setNext("spread-keys", page("/messages", "topic", hot.Topic))
	case !n.known:
		f.unproven = true
		f.addEvidence("no-baseline", queues).setNext("compare-capacity", groupPage(g.name, checkTab))
	case online < n.online && in < 1.6*n.arrivals && g.lastLeft > g.behindSince-history*stepMicros:
		f.Code = ConsumersMissing
		f.set("usualOnline", n.online).setNext("restore-consumers", groupPage(g.name, membersTab))
	case in >= 1.3*n.arrivals && out >= 0.95*n.arrivals*min(1, online/n.online) && !g.wasSlower && !g.uneven():
		f.Code = Overloaded
		f.addEvidence("throughput-held", groupPage(g.name, membersTab))
		g.adviseCapacity(f, in, out)
	default:
		f.addEvidence("cause-unclear", groupPage(g.name, membersTab)).setNext("compare-capacity", groupPage(g.name, checkTab))
	}
	return f
}

// uneven reports whether a consumer that holds old messages completes less than 40% as many messages as the busiest
// consumer. Overloaded consumers of equal speed complete about the same number.
func (g *group) uneven() bool {
	rate := func(c *consumer) float64 { return c.buckets.last(longWindow).rate(completed) }
	best := 0.0
	for _, c := range g.consumers {
		best = max(best, rate(c))
	}
	return slices.ContainsFunc(g.consumers, func(c *consumer) bool {
		return len(c.buckets) >= longWindow && rate(c) < 0.4*best && c.buckets.now().oldest > 2*commitInterval
	})
}

// slowerBefore reports whether consumers were already slower than usual before the newest n buckets.
func (g *group) slowerBefore(usual normal, n int) bool {
	var holds []float64
	for _, c := range g.consumers {
		if hold := c.buckets[:max(0, len(c.buckets)-n-1)].last(3).quantile(0, atLeast); hold >= 0 {
			holds = append(holds, hold)
		}
	}
	return usual.known && quantile(0.5, holds) > max(2*usual.atLeast, 1.2*usual.atMost)+0.005
}

// hottest returns the queue that receives far more than its share of a topic and holds at least half of the group's
// backlog, along with its share of the topic's arrivals. It returns nil if there is no such queue, or if the consumers
// share all queues.
func (g *group) hottest() (hot *queue, share float64) {
	if g.sharesQueues() {
		return nil, 0
	}
	hot = slices.MaxFunc(g.queues, func(a, b *queue) int { return int(a.Backlog - b.Backlog) })
	arrivals := func(q *queue) float64 {
		return q.buckets.last(longWindow).sum(func(b *queueBucket) float32 { return b.arrived })
	}
	total, siblings := 0.0, 0.0
	for _, q := range g.queues {
		if q.Topic == hot.Topic {
			total, siblings = total+arrivals(q), siblings+1
		}
	}
	share = ratio(arrivals(hot), total)
	if hot.retry || total < 30 || share*siblings < min(2, 0.75*siblings) || siblings < 2 ||
		float64(hot.Backlog) < 0.5*float64(g.buckets.now().backlog) {
		return nil, 0
	}
	return hot, share
}

// adviseCapacity sets the next step of an overloaded group. A consumer that pulls needs a queue of its own.
func (g *group) adviseCapacity(f *Finding, in, out float64) {
	working, perTopic, queues := 0.0, map[string]int{}, 0
	for _, c := range g.consumers {
		if c.buckets.last(window).sum(completed) > 0 {
			working++
		}
	}
	for _, q := range g.queues {
		if !q.retry {
			perTopic[q.Topic]++
			queues = max(queues, perTopic[q.Topic])
		}
	}
	needed := max(math.Ceil(1.1*working*ratio(in, out)), working+1)
	f.set("needed", needed, "more", max(1, needed-float64(len(g.consumers))), "queues", queues)
	if g.sharesQueues() || needed <= float64(queues) {
		f.setNext(AddConsumers, groupPage(g.name, membersTab))
	} else {
		f.setNext(AddQueues, groupPage(g.name, queuesTab))
	}
}

package findings

import (
	"math"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// Failed attempts are reported only if they make up at least minFailureShare of all attempts, and if there are at
// least minFailures of them in the window.
const (
	minFailureShare = 0.1
	minFailures     = 8
)

// findFailures finds a retry storm, or the consumers that fail while the others succeed.
func (g *group) findFailures(n normal, topics map[string]*topic) *Finding {
	limit := max(minFailureShare, min(3*n.failureShare, n.failureShare+0.25))
	var all series[consumerBucket] = make([]consumerBucket, len(g.buckets))
	var bad []*consumer
	var badFailed, badDone, goodFailed, goodDone float64
	for _, c := range g.consumers {
		for i, b := range c.buckets {
			sum := &all[len(all)-len(c.buckets)+i]
			sum.completed += b.completed
			sum.failed += b.failed
		}
		// One consumer owns the retry queue, so only first attempts are comparable.
		recent := c.buckets.last(window)
		failures := recent.sum(func(b *consumerBucket) float32 { return b.failed - b.retriesFailed })
		done := recent.sum(func(b *consumerBucket) float32 { return b.completed - b.retries })
		if failures >= minFailures && failures >= max(2.5*minFailureShare, limit)*done {
			bad, badFailed, badDone = append(bad, c), badFailed+failures, badDone+done
		} else {
			goodFailed, goodDone = goodFailed+failures, goodDone+done
		}
	}
	fails := func(b *consumerBucket) bool {
		return b.failed > 0 && float64(b.failed) > 2*n.failureShare*float64(b.completed) || b.failed > 0 &&
			b.failed == b.completed
	}
	recent := all.last(window)
	if recent.count(fails) < window-2 || all.run(fails) < window-1 || recent.last(2).count(fails) == 0 {
		return nil
	}
	since, analysis := g.start(all.run(fails)), page("/analysis", "set", "retried", "group", g.name)
	trait, ok := g.commonTrait(topics)
	badShare, goodShare := ratio(badFailed, badDone), ratio(goodFailed, goodDone)
	if len(bad) > 0 && !ok && goodDone*badShare >= minFailures && goodShare <= badShare/8 {
		f := g.finding(ConsumerFailing, Major, since, bad...).set("share", badShare)
		f.addEvidence("peers-succeed", groupPage(g.name, membersTab), "othersShare", goodShare)
		return f.setNext("inspect-failing", groupPage(g.name, membersTab))
	}
	failures, done := recent.sum(failed), recent.sum(completed)
	if failures < minFailures || failures < limit*done ||
		failures < n.failureShare*done+5*math.Sqrt(n.failureShare*done) {
		return nil
	}
	f := g.finding(RetryStorm, Major, since).set("share", min(1, failures/done))
	if ok {
		f.Topics = []string{trait.Topic}
		code, link := "failures-share-topic", topicPage(trait.Topic)
		if trait.Tag != "" {
			code, link = "failures-share-tag", page("/messages", "topic", trait.Topic, "state", "retried", "tag",
				trait.Tag)
			f.set("tag", trait.Tag)
		}
		f.addEvidence(code, link, "topic", trait.Topic, "traitShare", trait.ofFailures, "traitTraffic", trait.ofTraffic)
	}
	f.addEvidence("failed-attempts", analysis, "failed", failures, "attempts", done)
	if n.known {
		f.addEvidence("usual-failures", analysis, "usualShare", n.failureShare)
	}
	return f.setNext("compare-failures", analysis)
}

// A trait is a topic, or a tag in a topic, that most failing messages have and most other messages lack.
type trait struct {
	signals.Failure
	ofFailures, ofTraffic float64
}

// commonTrait returns the narrowest trait that at least 80% of the recent failures have, and that is significantly
// more common among them than in the group's traffic. ok is false if there is none.
func (g *group) commonTrait(topics map[string]*topic) (best trait, ok bool) {
	counts, failures := map[signals.Failure]float64{}, 0.0
	for _, bucket := range g.failures {
		for _, f := range bucket {
			failures += float64(f.Messages)
			counts[signals.Failure{Topic: f.Topic}] += float64(f.Messages)
			if f.Tag != "" {
				counts[signals.Failure{Topic: f.Topic, Tag: f.Tag}] += float64(f.Messages)
			}
		}
	}
	traffic := 0.0
	for _, name := range g.topics() {
		if topics[name] == nil {
			return best, false
		}
		traffic += topics[name].total.buckets.last(longWindow).sum(messages)
	}
	for key, count := range counts {
		t := topics[key.Topic]
		if t == nil || count < 0.8*failures || failures < minFailures || traffic == 0 {
			continue
		}
		part := &t.total
		if key.Tag != "" {
			part = t.parts[partKey{signals.Tag, key.Tag}]
			if part == nil || !t.complete(signals.Tag) {
				continue
			}
		}
		one := trait{key, count / failures, part.buckets.last(longWindow).sum(messages) / traffic}
		// The trait must be at least four standard deviations more common among the failures than in the traffic,
		// which happens by chance less than once in 10,000 times.
		unlikely := one.ofFailures-one.ofTraffic >= max(0.3, 4*math.Sqrt(one.ofTraffic*(1-one.ofTraffic)/failures))
		if unlikely && (!ok || one.ofTraffic < best.ofTraffic || one.ofTraffic == best.ofTraffic && key.Tag == "") {
			best, ok = one, true
		}
	}
	return best, ok
}

// findLateAcks finds consumers whose messages are delivered again because the invisible time ends before they are
// done.
func (g *group) findLateAcks(among []*consumer) *Finding {
	var late []*consumer
	var lost, done float64
	since := g.now
	expires := func(b *consumerBucket) bool { return b.expired > 0 }
	for _, c := range among {
		recent := c.buckets.last(longWindow)
		if recent.count(expires) >= 2 && recent.last(window).sum(expired) >= 0.2*recent.last(window).sum(completed) &&
			recent.last(window).sum(delivered) > 0 && recent.last(window).sum(expired) > 0 {
			first := 0
			for !expires(&recent[first]) {
				first++
			}
			if recent[min(first+3, len(recent)):].count(expires) == 0 { // one batch that expired
				continue
			}
			late, since = append(late, c), min(since, g.start(len(recent)-first))
			lost, done = lost+recent[first:].sum(expired), done+recent[first:].sum(completed)
		}
	}
	if lost < minFailures {
		return nil
	}
	f := g.finding(AcksTooLate, Major, since, late...).set("share", lost/(lost+done))
	f.addEvidence("expired-leases", groupPage(g.name, membersTab), "expired", lost)
	return f.setNext("raise-invisible-time", groupPage(g.name, membersTab))
}

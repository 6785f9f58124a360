package findings

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// This file counts the successes of groups and topics, and reports their collapse. A collapse raises the finding that best
// explains it, and keeps that finding's episode open until successes return.

// successes returns the number of a queue's messages that succeeded in the newest bucket. Acknowledgments miss the
// deliveries of an earlier leader, so a moving offset counts too, unless ackedOnly is set.
func (g *group) successes(q *queue, ackedOnly bool) int64 {
	flow := &q.row.Flow
	switch {
	case q.QueueID == ledger.AllQueues && g.offline():
		return 0
	case q.QueueID == ledger.AllQueues:
		return flow.Settled
	case q.row.Popped:
		return flow.Acknowledged
	}
	passed := flow.Settled - q.uncommitted - flow.Filtered - flow.Retried
	q.uncommitted = min(max(0, -passed), q.row.Unacknowledged+q.row.Unwanted)
	if ackedOnly {
		return flow.Acknowledged
	}
	return max(flow.Acknowledged, passed)
}

// countWork decides which of a consumer group's queues are expected to show successes in the newest bucket, a few seconds of
// counts, and to which topic each success belongs. It passes the result to the topics' throughputs in g.Work, which detect a
// collapse of successes. Messages that the broker holds back on purpose must not look like a collapse.
func (g *group) countWork() {
	// The messages of an idle group may wait forever, and broadcasting consumers acknowledge nothing.
	broadcasts := g.state != nil && g.state.Broadcasts()
	if g.expected.Idle || broadcasts {
		g.Work = nil
		return
	}
	var retried int64 // successes in the retry queues, which mix all topics
	var unsubscribed, held []string
	// A committed offset normally implies successes, but not if it has just moved past skipped or deleted messages.
	offsetsJumped := g.recent().sum(func(b *groupBucket) int64 { return b.Skipped + b.Expired }) > 0
	for _, q := range g.Queues {
		switch {
		case q.Seen != g.now: // it is not in this bucket
		case q.retry():
			retried += g.successes(q, true)
		case g.notExpectedToWork(q):
			held = append(held, q.Topic)
		case q.row.Unsubscribed > 0:
			// The group has dropped its subscription, so each new message is one that it fails to consume.
			unsubscribed = append(unsubscribed, q.Topic)
			if w := g.Work[q.Topic]; w != nil {
				w.bucket.add(tally{In: q.growth, Failed: q.growth})
			}
		default: // an ordinary queue adds its arrivals, successes and failures to its topic
			g.countQueue(q, offsetsJumped)
		}
	}
	g.countDeadLetters()

	readsNewTopic := false
	for topic, w := range g.Work {
		isNew := !w.known() // it has too few successes for a usual rate
		if isNew && w.bucket.Succeeded > 0 {
			readsNewTopic = true
		}
		// A successful retry does not show its topic, so it counts for each topic that it may have come from. That errs toward
		// health. The exception is a topic whose first attempts all fail while a healthy topic has retries: those retries
		// would hide its collapse, so it gets no credit for them.
		hasFailures := w.Shortfall.Failed+w.bucket.Failed > 0
		if hasFailures && !slices.Contains(unsubscribed, topic) && !g.retriesBelongElsewhere(topic, w) {
			w.bucket.Succeeded += retried
		}
		if w.bucket.Succeeded+retried > 0 {
			g.succeeded = g.now
		}
		whollyHeld := w.bucket.In == 0 && slices.Contains(held, topic)
		if whollyHeld {
			w.Shortfall = shortfall{}
		}
		w.step(&g.subject)
	}

	// A group that drops one topic as it starts to read another has moved, which is not an outage.
	maps.DeleteFunc(g.Work, func(topic string, w *throughput) bool {
		movedAway := readsNewTopic && slices.Contains(unsubscribed, topic) && !w.collapsed()
		longUnused := span(w.Active, g.now) > historyDays*day
		return movedAway || longUnused
	})
}

// notExpectedToWork reports whether the broker holds back q's messages in a way that excuses a lack of successes. A rate limit
// does so only while it ramps up. After that, a limit that stops the work is reported.
func (g *group) notExpectedToWork(q *queue) bool {
	return heldBack(&q.row) && (q.row.Blocked != inspect.RateLimited || g.rampingUp())
}

// countQueue adds the newest bucket of a subscribed queue to its topic's throughput. offsetsJumped reports that messages were
// recently skipped or deleted.
func (g *group) countQueue(q *queue, offsetsJumped bool) {
	w := g.Work[q.Topic]
	if w == nil {
		if g.Work == nil {
			g.Work = map[string]*throughput{}
		}
		w = new(throughput)
		g.Work[q.Topic] = w
	}
	// An offset also moves past messages that were skipped, have failed or were filtered out. It then proves no success.
	ackedOnly := offsetsJumped || w.failing() || w.Shortfall.keepsFiltering()
	flow := &q.row.Flow
	w.bucket.add(tally{In: flow.Arrived, Succeeded: g.successes(q, ackedOnly), Unwanted: flow.Filtered,
		Failed: flow.Retried + flow.Lapsed, Delivered: flow.Delivered})
}

// retriesBelongElsewhere reports whether the successes in the retry queues are better explained by another topic: no first
// attempt of this one has succeeded for a window, and a healthy topic has retries.
func (g *group) retriesBelongElsewhere(topic string, w *throughput) bool {
	return span(w.direct, g.now) >= window && g.retriesOthers(topic)
}

// retriesOthers reports whether a healthy topic other than the given one has recent retries, which would explain the
// successes in the retry queues.
func (g *group) retriesOthers(topic string) bool {
	return slices.ContainsFunc(g.flows, func(b bucket[groupBucket]) bool {
		return slices.ContainsFunc(b.value.failures, func(x ledger.Failure) bool {
			w := g.Work[x.Topic]
			return x.Topic != topic && w != nil && span(w.direct, g.now) < window
		})
	})
}

// countDeadLetters adds the newest dead letters to the throughputs. An ordered remoting consumer sends a dead letter itself,
// and then commits it like a success.
func (g *group) countDeadLetters() {
	for _, b := range g.flows.after(before(g.now, ledger.Step)) {
		dead, own := b.value.DeadLettered, max(0, b.value.DeadLettered-b.value.Retried-b.value.Lapsed)
		for _, x := range b.value.failures {
			if w := g.Work[x.Topic]; w != nil {
				one := tally{Failed: min(own, x.Messages), Dropped: min(dead, x.Messages)}
				dead, own, w.uncommitted = dead-one.Dropped, own-one.Failed, w.uncommitted+one.Failed
				w.bucket.add(one)
			}
		}
	}
	for _, w := range g.Work {
		n := min(w.uncommitted, w.bucket.Succeeded)
		w.uncommitted, w.bucket.Succeeded = min(w.uncommitted-n, g.backlog()), w.bucket.Succeeded-n
		if w.bucket.Succeeded > 0 {
			w.direct = g.now
		}
	}
}

// mayWait returns how long the group's messages may wait before a lack of successes is a collapse.
func (g *group) mayWait() time.Duration {
	// An offset cannot pass one slow message, but a consumer's report shows that the others have left its buffer.
	unseen := slices.ContainsFunc(g.members, func(c *consumer) bool {
		return c.finishing(g.now) && c.last.FailedPerSecond == 0 && bigChange*c.buffered() < c.InFlight
	})
	remaining := g.catchingUp()
	if unseen || remaining > 0 && remaining < catchUpWithin || g.unfinished() < fewMessages || g.expected.DeadlineMillis > 0 {
		return historyDays * day // the deadline decides
	}
	if len(g.members) == 0 {
		return max(span(0, g.deadline().SilenceMicros), g.Wait.limit(minOffline))
	}
	if g.awaitsLocks() { // a shortfall starts up to a bucket before the silence
		return g.Wait.limit(max(lockWait+ledger.Step, span(0, g.deadline().SilenceMicros)))
	}
	return g.Wait.limit(span(0, g.deadline().SilenceMicros))
}

// findCollapse raises one of the group's findings, or adds one, if its successes in a topic have collapsed.
func (g *group) findCollapse(found []*Finding) []*Finding {
	var reported *Finding
	for _, topic := range slices.Sorted(maps.Keys(g.Work)) {
		w := g.Work[topic]
		if w.collapsed() && !w.failing() && !w.Shortfall.filtered() && g.expected.DeadlineMillis > 0 {
			w.Shortfall = shortfall{} // the owner has since declared how long messages may wait
		}
		if !w.collapsed() && (w.Shortfall.Since == 0 || !w.collapsing(g.now, g.mayWait())) {
			continue
		}
		kinds, alert := []string{KindPace, RateLimited}, AlertStalled
		if w.failing() {
			kinds, alert = []string{WorkStopped, Unsubscribed, RetryStorm, AcksTooLate}, AlertIncident
		} else if w.Shortfall.filtered() {
			kinds, alert = []string{WorkStopped, FilteredOut}, AlertIncident
		} else if len(g.members) == 0 {
			alert = AlertOffline
		}
		if reported == nil {
			plain := g.finding(WorkStopped, "work-stopped", 0).advise("inspect-consumers", g.page(checkTab))
			if found, reported = w.report(found, kinds, plain); reported == plain {
				g.standIn(plain)
			}
			reported.set("workTopic", topic).harms(stoppedWork, alert)
		}
		w.Shortfall.Kind = cmp.Or(w.Shortfall.Kind, reported.Kind)
		if g.expected.excuses(reported) && !reported.IsLateness() &&
			reported.Values["workTopic"] == topic {
			delete(g.Work, topic) // the owner says that this is the new normal
		}
	}
	return found
}

// standIn gives a plain finding about a collapse the count and the next step of the rule whose episode it continues. That
// rule reports nothing until it has a full window, such as after a restart.
func (g *group) standIn(f *Finding) {
	switch f.Kind {
	case FilteredOut:
		f.count = g.flows.counter(func(b *groupBucket) int64 { return b.Filtered })
		f.advise("compare-filter", g.page(subscriptionsTab))
	case RetryStorm:
		f.count = g.flows.counter(func(b *groupBucket) int64 { return b.Retried })
		f.advise("compare-failures", page("/analysis", "set", "retried", "group", g.name))
	case AcksTooLate:
		f.count = g.flows.counter(func(b *groupBucket) int64 { return b.Lapsed })
		f.advise("check-invisible-time", g.page(membersTab))
	}
}

// report describes a collapse in the finding that has reported it so far, or else in the first of the given kinds. If there
// is none, it adds plain, which has the title of a collapse.
func (w *throughput) report(found []*Finding, kinds []string, plain *Finding) (all []*Finding, f *Finding) {
	s := &w.Shortfall
	if w.collapsed() {
		kinds = []string{s.Kind}
	}
	for _, other := range found {
		if other != nil && (f == nil && slices.Contains(kinds, other.Kind) ||
			other.IsLateness() && (kinds[0] == KindPace || other.Severity == Critical && !w.collapsed())) {
			f = other
		}
	}
	switch title := plain.Values["title"]; {
	case f == nil:
		f, found = plain, append(found, plain)
		f.Kind, f.Level = kinds[0], 1
		if f.Kind == KindPace {
			f.Level = span(s.Since, w.Active).Seconds()
		} else if w.failing() || s.filtered() { // users' rules on that code must keep matching
			f.Code = f.Kind
		}
	case f.Severe() && s.Dropped == 0 && f.Alert != AlertLate: // its title already says that work has stopped
	default:
		f.Evidence = slices.Insert(f.Evidence, 0, Statement{Code: f.Values["title"]})
		f.set("title", title)
		if f.Kind == RateLimited {
			f.Level = 1
		}
	}
	f.SinceMicros = ledger.Earlier(f.SinceMicros, s.Since)
	if s.Dropped > 0 {
		f.set("dropped", s.Dropped)
	}
	return found, f.set("arrived", s.In, "succeeded", s.Succeeded, "stoppedFor", span(s.Since, w.Active))
}

// findCollapse counts the topic's deliverable messages, and reports their collapse like a group's.
func (t *topic) findCollapse(found []*Finding) []*Finding {
	w := &t.Work
	longest := len(t.Delays) // the longest usual class of delays
	for class := range t.Delays {
		if t.Delays[class].usual() > 0 {
			longest = class
		}
	}
	for _, b := range t.sends.after(max(t.watched, before(t.now, ledger.Step))) {
		s := &b.value
		w.bucket = tally{In: attempted(s), Succeeded: s.Stored + s.Committed, Unwanted: s.RolledBack, Failed: s.Rejected, Dropped: s.Discarded}
		for _, n := range s.Scheduled[:min(longest+2, len(s.Scheduled))] { // a far longer delay does not count as deliverable
			w.bucket.Succeeded += n
		}
	}
	w.step(&t.subject)
	if !w.collapsed() && !w.collapsing(t.now, 0) {
		return found
	}
	found, f := w.report(found, []string{WorkStopped, SendsRejected, RolledBack, Undecided, DelayChanged},
		t.finding(WorkStopped, "nothing-deliverable", 0).advise("check-senders", topicPage(t.name)))
	if w.Shortfall.Failed > 0 {
		f.set("rejectedSends", w.Shortfall.Failed)
	}
	f.harms(lostMessages, AlertIncident).Alert = AlertIncident
	w.Shortfall.Kind = f.Kind
	if t.expected.excuses(f) {
		*w = throughput{}
	}
	return found
}

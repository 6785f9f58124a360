package findings

import (
	"cmp"
	"math"
	"net/url"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// This file finds shifts between the rows of a group's ledger.

// findShifts applies the rules about what becomes of the group's messages. Some results are nil.
func (g *group) findShifts(a *Analyzer) []*Finding {
	return []*Finding{g.findFiltered(a), g.findRetries(a), g.findLapses(a), g.findDeadLetters(a), g.findSkipped(),
		g.findExpired(a), g.findUnsubscribed(), g.findRestarts()}
}

// shift measures a part of the messages that the group received. It may be working through earlier deliveries, so what
// it acknowledged counts if that is more.
func (g *group) shift(history *gauge, part func(*groupBucket) int64) shift {
	return shiftOf(&g.subject, g.flows, history, part, func(b *groupBucket) int64 { return max(b.Delivered, b.Acknowledged) })
}

func (g *group) findFiltered(a *Analyzer) (f *Finding) {
	x := shiftOf(&g.subject, g.flows, &g.Filtered, func(b *groupBucket) int64 { return b.Filtered },
		func(b *groupBucket) int64 { return b.Filtered + b.Delivered })
	all := ratio(x.part, x.total) >= nearlyAll
	if x.unusual && (g.Filtered.known() || x.part == x.total) { // a filter is meant to drop some
		f = x.describe(&g.subject, g.finding(FilteredOut, "filtered", x.since), "filtered")
		f.advise("compare-filter", g.page(subscriptionsTab))
		g.noteTags(f, a)
		since := cmp.Or(a.active(FilteredOut, g.name, ""), f).SinceMicros
		if c := g.changeBefore(since, trail.SubscriptionChanged); c != nil && g.lately(c.Topic, func(q *queue) int64 { return q.filtered }) {
			all = all || !g.lately(c.Topic, func(q *queue) int64 { return q.delivered })
			f.because(Confirmed, "change-"+c.Code, "changeAt", c.AtMicros, "changeTopic", c.Topic, "changeFrom", c.From,
				"changeTo", c.To).advise("correct-filter", g.page(subscriptionsTab))
		} else {
			f.noteChange(g.changeBefore(since, ""))
		}
		// The consumers that want the filtered messages are still there, or were until the change.
		mixed := g.state != nil && !g.state.Consistent && span(since, g.now) >= memory
		switch {
		case !g.Filtered.known() || g.Filtered.usual() > mostly:
		case all && f.Cause.Code != "":
			f.harms(stoppedWork, AlertIncident)
		case mixed:
			f.harms(lostMessages, AlertIncident)
		}
		if mixed && g.online > 1 {
			g.blameMixedFilters(f, since)
		}
	}
	if g.state == nil || g.state.Consistent { // a rollout moves the share in steps, which must not be learned
		x.learn(&g.subject, f)
	}
	return f
}

// blameMixedFilters explains filtered messages by the consumers' different subscriptions. The broker also records those as
// a change of the subscription, but correcting that would not help while both kinds of consumers are online.
func (g *group) blameMixedFilters(f *Finding, since int64) {
	confidence := Suspected
	if f.Cause.Code != "" {
		confidence = f.Cause.Confidence
		f.noteChange(g.changeBefore(since, trail.SubscriptionChanged))
	}
	newest := slices.MaxFunc(g.members, func(a, b *consumer) int { return cmp.Compare(a.ConnectedMicros, b.ConnectedMicros) })
	f.because(confidence, "mixed-filters", "newcomer", newest.ID, "joinedAt", newest.ConnectedMicros)
	f.advise("separate-consumers", g.page(subscriptionsTab))
}

// lately reports whether something last happened in one of a topic's queues within the last window.
func (g *group) lately(topic string, last func(*queue) int64) bool {
	return slices.ContainsFunc(g.Queues, func(q *queue) bool { return q.Topic == topic && span(last(q), g.now) < window })
}

// noteTags shows the subscription to the group's busiest filtered topic beside that topic's most frequent tag.
func (g *group) noteTags(f *Finding, a *Analyzer) {
	if g.state == nil {
		return
	}
	var most int64
	for _, s := range g.state.Subscriptions {
		if t := a.Topics[s.Topic]; t != nil && s.Expression != "*" {
			if tag, n, total := t.commonestTag(); n > most {
				most = n
				f.set("topic", s.Topic, "expression", s.Expression, "tag", tag, "tagShare", ratio(n, total))
			}
		}
	}
	if most > 0 {
		f.note("filter-and-tag", page("/messages", "topic", f.Values["topic"]))
	}
}

func (g *group) findRetries(a *Analyzer) (f *Finding) {
	x := g.shift(&g.Retried, func(b *groupBucket) int64 { return b.Retried })
	if x.unusual {
		analysis := page("/analysis", "set", "retried", "group", g.name)
		f = x.describe(&g.subject, g.finding(RetryStorm, "retried", x.since), "failed").advise("compare-failures", analysis)
		// A late failure looks like a renewal. A simple consumer's retry may follow an extension instead of a failure.
		f.Claims[0].AtMost = unbounded
		if g.state != nil && g.state.ConsumeType == "CONSUME_ACTIVELY" {
			f.Claims = nil
		}
		if !g.blameMessages(f, a, x.from) && x.from > g.resumed { // the first bucket after a gap is not split by consumer
			g.blameConsumers(f, x.from)
		}
		f.noteChange(g.changeBefore(x.since, ""))
		g.judgeFailures(f, a, x.gauge)
	}
	f = g.judgeTags(f, a)
	x.learn(&g.subject, f)
	return f
}

// blameMessages looks for a tag that most of the failures have, and far fewer of the other messages.
func (g *group) blameMessages(f *Finding, a *Analyzer, from int64) bool {
	counts, total := map[ledger.Failure]int64{}, int64(0)
	for _, b := range g.flows.after(from) {
		for _, one := range b.value.failures {
			counts[ledger.Failure{Topic: one.Topic, Tag: one.Tag}] += one.Messages
			total += one.Messages
		}
	}
	for key, n := range counts {
		t := a.Topics[key.Topic]
		filters := g.lately(key.Topic, func(q *queue) int64 { return q.filtered }) // the topic's tags are then not the group's
		if t == nil || filters || key.Tag == "" || n < fewMessages || ratio(n, total) < mostly {
			continue
		}
		if usual, ok := t.shareOfTag(key.Tag, from); ok && ratio(n, total)-usual > max(minShift, sigmas*math.Sqrt(usual*(1-usual)/float64(total))) {
			f.because(Suspected, "failing-tag", "topic", key.Topic, "tag", key.Tag, "traitShare", ratio(n, total), "traitTraffic", usual)
			return true
		}
	}
	return false
}

// blameConsumers looks for consumers that return most of their messages while the others return few.
func (g *group) blameConsumers(f *Finding, from int64) {
	var failing []string
	var failed, others, othersFailed int64
	for _, c := range g.members {
		recent := c.flows.after(from)
		retried := recent.sum(func(b *consumerBucket) int64 { return b.Retried })
		answered := retried + recent.sum(func(b *consumerBucket) int64 { return b.Acknowledged })
		if retried >= fewMessages && ratio(retried, answered) >= mostly {
			failing, failed = append(failing, c.ID), failed+retried
		} else {
			others, othersFailed = others+answered, othersFailed+retried
		}
	}
	if len(failing) > 0 && others >= fewMessages && ratio(othersFailed, others) < minShift {
		f.Code, f.Consumers = ConsumerFailing, failing[:min(len(failing), maxNamed)]
		f.because(Suspected, "failing-consumers", "consumers", list(failing), "count", len(failing), "failed", failed,
			"othersShare", ratio(othersFailed, others)).advise("read-logs", g.page(membersTab))
	}
}

func (g *group) findLapses(a *Analyzer) (f *Finding) {
	x := g.shift(&g.Lapsed, func(b *groupBucket) int64 { return b.Lapsed })
	if x.unusual {
		f = x.describe(&g.subject, g.finding(AcksTooLate, "lapsed-share", x.since), "lease-expired")
		f.advise("check-invisible-time", g.page(membersTab))
		f.Claims[0].AtMost = unbounded // the deliveries of an earlier leader are not counted
		g.judgeFailures(f, a, x.gauge)
	}
	x.learn(&g.subject, f)
	return f
}

// findDeadLetters reports dead letters. The alerts dead-letters and many-dead-letters notify.
func (g *group) findDeadLetters(a *Analyzer) *Finding {
	dead := func(b *groupBucket) int64 { return b.DeadLettered }
	f := g.counted(DeadLettered, "dead-lettered", dead)
	if e := a.Open[episodeKey(DeadLettered, g.name, "", "")]; f != nil {
		n := g.flows.sum(dead)
		f.sample = max(n, g.flows.sum(delivered))
		f.Level = ratio(n, f.sample)
	} else if e != nil && !e.Ended && span(e.Counted, g.now) < deadLettersFor {
		f = g.finding(DeadLettered, "dead-lettered", 0).note("last-one", "", LastAt, e.Counted)
		f.Level, f.count = e.Current.Level, g.flows.counter(dead)
	} else {
		return nil
	}
	if g.manyDead {
		f.harms(manyLostMessages, "")
	}
	return f.advise("open-dead-letters", "/dlq/"+url.PathEscape(g.name)).harms(lostMessages, "")
}

// counted returns a finding about events that are worth reporting however few they are, or nil if there were none.
// row is both the row of the ledger and the code of the title.
func (g *group) counted(code, row string, field func(*groupBucket) int64) *Finding {
	n := g.flows.sum(field)
	if n == 0 {
		return nil
	}
	_, since := g.flows.with(field)
	f := g.finding(code, row, since)
	f.count = g.flows.counter(field)
	if row != "expired" {
		f.claim(row, since, g.now, n, unbounded)
	}
	return f
}

// findSkipped reports a reset that has moved past unacknowledged messages. They stay lost, so it notifies at once.
func (g *group) findSkipped() *Finding {
	f := g.counted(Skipped, "skipped", func(b *groupBucket) int64 { return b.Skipped })
	if f == nil {
		return nil
	}
	topic := ""
	for _, c := range slices.Backward(g.Changes) {
		if c.Skipped && span(c.AtMicros, f.SinceMicros) <= window {
			topic = c.Topic
			f.because(Confirmed, "change-"+c.Code, "changeAt", c.AtMicros, "changeTopic", c.Topic, "changeBy", c.By)
			break
		}
	}
	if !g.expected.Idle {
		f.harms(lostMessages, AlertIncident)
	}
	f.Level, f.once = 1, true
	return f.advise("reconcile-skipped", page("/reconciliation", "group", g.name, "topic", topic))
}

// findUnsubscribed reports messages that arrive in a topic which the group has recently stopped subscribing to.
func (g *group) findUnsubscribed() *Finding {
	i := slices.IndexFunc(g.Queues, func(q *queue) bool { return q.row.Unsubscribed > 0 })
	if i < 0 || !g.complete(window) {
		return nil
	}
	topic, since := g.Queues[i].Topic, g.now
	n := g.total(func(q *ledger.Queue) int64 {
		if q.Topic != topic {
			return 0
		}
		return q.Unsubscribed
	})
	f := g.finding(Unsubscribed, "unsubscribed", since).set("topic", topic, "part", n)
	f.Level = 1
	return f.advise("check-subscription", g.page(subscriptionsTab))
}

// findRestarts reports consumers that come and go, more of them than the group usually has. If they were all online
// together, they may only have been replaced once, by a rollout soon after their start.
func (g *group) findRestarts() (f *Finding) {
	n := float64(len(g.sessions))
	if !slices.ContainsFunc(g.sessions, func(s session) bool { return s.JoinedMicros >= g.sessions[0].LeftMicros }) {
		n = 0
	}
	if n >= minSamples && n > margin*g.Sessions.usual() && span(g.sessions[len(g.sessions)-1].LeftMicros, g.now) < memory {
		first, last := g.sessions[0], g.sessions[len(g.sessions)-1]
		f = g.finding(ConsumerRestarts, "short-sessions", first.JoinedMicros).advise("inspect-restarts", g.page(membersTab))
		f.set("lives", len(g.sessions), "from", first.JoinedMicros, "consumer", last.Consumer, "life", ledger.ShortSession)
		f.Consumers, f.Level = []string{last.Consumer}, n
		f.count = func(from int64) (left int64) {
			for _, s := range g.sessions {
				if s.counted > from {
					left++
				}
			}
			return left
		}
	}
	if n < minSamples { // otherwise the first restarts would raise the bar for the next
		n = 0
	}
	if g.complete(window) {
		g.Sessions.observe(reading{now: g.now, value: n, finding: f, outage: g.outage, history: g.hasHistory()})
	}
	return f
}

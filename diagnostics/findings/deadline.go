package findings

import (
	"cmp"
	"slices"
	"time"
)

// A Deadline is the longest that a consumer group's messages should wait.
type Deadline struct {
	// WaitMicros is the longest time from storing a message to its acknowledgement.
	WaitMicros int64 `json:"waitMicros"`
	// SilenceMicros is the longest time that the group, a consumer or an ordered queue may acknowledge nothing at all.
	SilenceMicros int64 `json:"silenceMicros"`
	// Source is declared, learned, default (the group has no history yet) or idle (its messages may wait forever).
	Source string `json:"source"`
}

// Values of Deadline.Source.
const (
	Declared = "declared"
	Learned  = "learned"
	Default  = "default"
	Idle     = "idle"
)

func (g *group) deadline() Deadline {
	wait := g.Wait.limit(DefaultDeadline)
	switch e := g.expected; {
	case e.Idle:
		return Deadline{Source: Idle}
	case e.DeadlineMillis > 0:
		return Deadline{e.DeadlineMillis * 1000, e.DeadlineMillis * 1000, Declared}
	case g.hasHistory():
		return Deadline{wait.Microseconds(), min(wait, g.Silence.limit(minSilence)).Microseconds(), Learned}
	case wait > DefaultDeadline:
		return Deadline{wait.Microseconds(), wait.Microseconds(), Learned}
	}
	return Deadline{wait.Microseconds(), wait.Microseconds(), Default}
}

// catchingUp returns the time in which the backlog will be gone at the rates of the last window, or 0 if that is never
// or unknown.
func (g *group) catchingUp() time.Duration {
	in, out := g.rate(arrived), g.rate(settled)
	if !g.complete(window) || out <= keepingUp*in || slices.ContainsFunc(g.Queues, func(q *queue) bool {
		return q.waiting() && q.Silent && span(q.silentSince(), g.now) > memory // that part is not shrinking
	}) {
		return 0
	}
	return duration(min(float64(g.unsettled())/(out-in), time.Duration(1<<62).Seconds())).Round(time.Second) + time.Second
}

// judge decides whether f, the finding about a consumer group's pace, is more than a warning. It raises f to a missed deadline
// if messages are late or are forecast to be, and also to stopped work if they are late because of a stall. last is the finding
// of the previous bucket, or nil. relapse reports that the group's work had stopped a moment ago.
//
// A deadline that the group's owner has declared is simply compared. A learned or default deadline is a guess, so late
// messages do not count while the evidence shows that the work is being done. A forecast of a steadily growing wait still does.
func (g *group) judge(f *Finding, p *pace, last *Finding, relapse bool) {
	d, asked := g.deadline(), g.involved(f, p)
	declared, maxWait := d.Source == Declared, span(0, d.WaitMicros)

	// A lack of acknowledgments is not a stall if the consumers report that messages leave their buffers. That proves nothing
	// in an ordered queue, where a failed attempt also takes its message out of the buffer.
	finishing := !p.ordered() && slices.ContainsFunc(asked, func(c *consumer) bool { return c.finishing(g.now) })
	// Nor is it a stall if an application that polls keeps its offsets elsewhere, or commits them rarely.
	reading := g.readsWithoutCommitting(p, asked)
	maxSilence, silenceCode := g.silenceLimit(d, p)
	stalledFor, heldMessages := p.stall, p.stalled
	stalled := stalledFor > 0 && !finishing && !reading

	// A backlog gets the benefit of the doubt while it will be gone soon enough, or while its rates are unknown.
	remaining := g.catchingUp()
	mayCatchUp := !g.complete(window) || remaining > 0 && remaining < catchUpWithin

	late := p.late > maxWait
	wasLate := last.Severe() && last.onlyLate()
	if wasLate && p.oldest > 0 {
		// p.late leaves out the time of a restart, but messages that were late before it stay late.
		late = span(p.oldest, g.now) > maxWait
	}

	switch {
	case !declared && stalled && (heldMessages >= fewMessages || p.ordered()):
		// A stall that holds up several messages or an ordered queue is judged by the limit on silence. It must stay critical when
		// its consumers are dropped or a gap in the data restarts its clock, so a relapse or an overdue backlog also counts.
		overdue := late && (last.Severe() || !mayCatchUp)
		late = stalledFor > maxSilence || relapse || overdue
		f.note(silenceCode, "", "deadline", maxSilence)
	case !declared && !last.Severe() && (mayCatchUp || reading):
		late = false // the work is being done, and no harm has been reported yet
	default:
		f.note("deadline-"+d.Source, "", "deadline", maxWait)
	}

	// An application may retry by design, so old retries count here only against a declared deadline.
	retriesLate := declared && p.retrying > maxWait
	switch {
	case late && stalled:
		f.harms(missedDeadline|stoppedWork, p.alert)
	case late || retriesLate:
		f.harms(missedDeadline, AlertLate)
	case !stalled && !reading && g.forecast(p) > maxWait:
		f.note("will-be-late", g.page(queuesTab), "forecast", g.forecast(p), "deadline", maxWait)
		f.harms(missedDeadline, AlertLate)
	}
}

// readsWithoutCommitting reports whether a polling application has received most of its backlog and shows no sign of being
// stuck. It is false for a group with a history, because that group is known to commit.
func (g *group) readsWithoutCommitting(p *pace, asked []*consumer) bool {
	if g.hasHistory() || !g.polls() || p.alert == AlertOffline {
		return false
	}
	mostlyReceived := ratio(g.total(inFlight), g.backlog()) >= mostly
	return mostlyReceived && !slices.ContainsFunc(asked, func(c *consumer) bool { return c.stuck(g.now) })
}

// silenceLimit returns how long a stall may last under a deadline that is not declared, and the code of the evidence that
// states the limit.
func (g *group) silenceLimit(d Deadline, p *pace) (limit time.Duration, code string) {
	limit = span(0, d.SilenceMicros)
	if p.alert == AlertOffline { // allow for a release that stops all consumers before it starts the new ones
		limit = max(limit, minOffline)
	}
	// An ordered message is retried without limit, so a blocked queue cannot wait for a history. One slow message gets more time.
	isBlocked := p.ordered() && (d.Source == Default || p.stalled < fewMessages && limit < maxBlocked)
	if isBlocked {
		limit = maxBlocked
	}
	locking := g.awaitsLocks()
	if locking { // allow for the previous owners' locks to expire
		limit = max(limit, lockWait)
	}
	switch {
	case locking && limit == lockWait:
		return limit, "silence-for-locks"
	case isBlocked:
		return limit, "silence-ordered"
	case d.Source == Default:
		return limit, "deadline-default"
	}
	return limit, "silence-learned"
}

// forecast returns how long a message that arrives now will wait, if the group has been falling behind steadily, and
// otherwise 0. A surge may end at any time, so it counts only against a declared deadline.
func (g *group) forecast(p *pace) time.Duration {
	in, out := g.flows.sum(arrived), g.flows.sum(settled)
	surge := float64(in)/memory.Seconds() > alike*g.Arrivals.usual() && g.expected.DeadlineMillis == 0
	if !g.complete(memory) || p.late < memory || p.silence >= memory || out < enoughMessages || surge ||
		float64(in) <= keepingUp*float64(out) || g.rate(arrived) <= g.rate(settled) {
		return 0
	}
	return duration(ratio(g.unsettled(), out) * memory.Seconds()).Round(time.Second)
}

// judgeFailures raises a finding about failures if they have made messages miss the deadline. An application may retry by
// design, so a learned deadline counts only if the failures are new to the group, or if hardly any attempt succeeds.
func (g *group) judgeFailures(f *Finding, a *Analyzer, history *gauge) {
	d, age := g.deadline(), g.retryingFor()
	since := cmp.Or(a.active(f.Kind, g.name, ""), f).SinceMicros
	if g.failsFromTheStart(f, since) {
		f.note("never-succeeded", g.page(membersTab), "acknowledged", g.Acknowledged).harms(stoppedWork, AlertIncident)
		return
	}
	if d.Source != Declared {
		if d.Source == Idle || !history.known() && f.Level < nearlyAll || g.unfinished() < enoughMessages {
			return
		}
		age = min(age, span(since, g.now))
	}
	if age > span(0, d.WaitMicros) {
		f.note("deadline-"+d.Source, "", "deadline", span(0, d.WaitMicros), "age", age).harms(missedDeadline, AlertLate)
	}
}

// isNew reports whether the group has had too few successes for their collapse to be noticed.
func (g *group) isNew() bool {
	for _, w := range g.Work {
		if w.known() {
			return false
		}
	}
	return !g.hasHistory() && !g.expected.Idle
}

// failsFromTheStart reports whether a new group has failed nearly every attempt for as long as a collapse takes. Retries must have
// failed too, because some applications return each first attempt by design.
func (g *group) failsFromTheStart(f *Finding, since int64) bool {
	failures := g.flows.sum(failed)
	attempts := failures + g.flows.sum(acknowledged)
	return g.isNew() && span(since, g.now) >= minCollapse && g.refailed >= since && f.Level >= mostly && ratio(failures, attempts) >= nearlyAll
}

// judgeOrderedFailures is like failsFromTheStart for ordered consumers that retry inside the client. Only their own reports
// show those failures, so it must be called after explain.
func (g *group) judgeOrderedFailures(f *Finding, p *pace) {
	failing := f.Cause.Code == "ordered-failing" || f.Cause.Code == "head-failing"
	neverSucceeded := g.isNew() && g.Acknowledged == 0 && g.expected.DeadlineMillis == 0
	if failing && neverSucceeded && !g.pops() && p.stall >= minCollapse && p.stalled >= fewMessages {
		f.Evidence = slices.DeleteFunc(f.Evidence, func(s Statement) bool { return s.Code == "silence-ordered" })
		f.note("never-succeeded", g.page(membersTab), "acknowledged", 0).harms(stoppedWork, p.alert)
	}
}

package findings

import (
	"slices"
	"strconv"
)

// This file finds changes in the delays of a topic's scheduled messages. A class is an index into ledger.DelayBounds.

const (
	alreadyDue   = 0 // the class of messages whose delivery time had passed
	dueInSeconds = 1
	longDelays   = 3 // the first class, from 5 min, whose delays shrink to seconds if they are given in the wrong unit
)

func timed(b *topicBucket) int64    { return b.Timed() }
func misdated(b *topicBucket) int64 { return b.misdated }

// findDelays reports that the topic's scheduled messages have moved to a delay that they do not usually have.
func (t *topic) findDelays() (f *Finding) {
	if t.sends.sum(timed) == 0 {
		return nil
	}
	f = t.findMisdated()
	var shifts [len(t.Delays)]shift
	for class := range shifts {
		x := shiftOf(&t.subject, t.sends, &t.Delays[class], func(b *topicBucket) int64 { return b.Scheduled[class] }, timed)
		shifts[class] = x
		if f != nil || !x.unusual || class != alreadyDue && !x.gauge.known() {
			continue
		}
		f = t.delayFinding(class, &x)
		if f.Level >= mostly && t.firesEarly(class) {
			f.harms(brokenPromise, AlertIncident)
		}
	}
	for i := range shifts {
		shifts[i].learn(&t.subject, f)
	}
	return f
}

func (t *topic) delayFinding(class int, x *shift) *Finding {
	f := t.finding(DelayChanged, "delay-changed", x.since).set("delay", "delay-"+strconv.Itoa(class))
	x.describe(&t.subject, f, "due-at-once")
	if class != alreadyDue {
		f.Claims[0].Row, f.Claims[0].AtMost = "scheduled", unbounded
	}
	return f.advise("check-delays", page("/messages", "topic", t.name))
}

// firesEarly reports whether the topic's history shows that messages with a delay of that class were meant to wait far longer.
func (t *topic) firesEarly(class int) bool {
	shorter := t.Delays[:longDelays] // the classes that must not be usual
	switch {
	case class == alreadyDue:
		shorter = t.Delays[:dueInSeconds]
	case class != dueInSeconds:
		return false
	}
	return !slices.ContainsFunc(shorter, func(g gauge) bool { return !g.known() || g.usual() >= minShift })
}

// findMisdated reports delivery times that are decades ago. No application means those, so it needs no history.
func (t *topic) findMisdated() *Finding {
	n := t.sends.sum(misdated)
	if n < fewMessages {
		return nil
	}
	due := func(b *topicBucket) int64 { return b.Scheduled[alreadyDue] }
	_, since := t.sends.with(due)
	recent := t.sends.after(since)
	x := shift{part: recent.sum(due), total: recent.sum(timed), from: since, since: since, gauge: &t.Delays[alreadyDue],
		count: t.sends.counter(due)}
	if x.part < fewMessages {
		return nil
	}
	return t.delayFinding(alreadyDue, &x).because(Suspected, "wrong-time-unit").harms(brokenPromise, AlertIncident)
}

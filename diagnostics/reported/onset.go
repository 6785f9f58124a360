package reported

import (
	"math"

	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	minBaseline = 20 // messages before an onset; fewer do not show that the error was absent
	minAffected = 5  // messages with the error after it
	// An error has risen if its share has grown by riseFactor or by risePoints, and if the G-test of that split reaches minEvidence.
	// Chance does that about once in 50,000 times.
	riseFactor  = 2
	risePoints  = 0.25
	minEvidence = 18
	// nearlyBest is the share of the best split's evidence at which another one fits the periods about as well.
	nearlyBest = 0.75
)

// counts sums consecutive periods.
type counts struct{ messages, withError, withAlike float64 }

func (c *counts) add(r *trail.ErrorRate, sign float64) {
	c.messages += sign * float64(r.Messages)
	c.withError += sign * float64(r.WithError)
	c.withAlike += sign * float64(r.WithAlike)
}

func (c *counts) share() float64 { return min(1, c.withError/c.messages) }

// logLikelihood returns the logarithm of the probability of the counts, if each message has the error with the same probability.
func (c *counts) logLikelihood() float64 {
	p := c.share()
	if p == 0 || p == 1 {
		return 0
	}
	return c.messages * (p*math.Log(p) + (1-p)*math.Log(1-p))
}

// An onset is the time from which an error has been clearly more frequent than before.
type onset struct {
	fromMicros, lastMicros int64
	before, after          counts // after ends with the error's last period
	split                  int    // the index of the first period after
	evidence               float64
}

// findOnset returns the split of the periods that best explains them as two different shares, if the later one is clearly higher.
// An error that is as old as the reports has no onset.
func findOnset(periods []trail.ErrorRate) (best onset, found bool) {
	for len(periods) > 0 && periods[len(periods)-1].WithError == 0 {
		periods = periods[:len(periods)-1]
	}
	var all, before counts
	for i := range periods {
		all.add(&periods[i], 1)
	}
	var first onset // at the error's first period
	after, strongest := all, float64(minEvidence)
	for i := range periods {
		if before.messages >= minBaseline && after.withError >= minAffected && after.share() > before.share() {
			o := onset{fromMicros: periods[i].FromMicros, lastMicros: periods[len(periods)-1].LastMicros, before: before, after: after, split: i,
				evidence: 2 * (before.logLikelihood() + after.logLikelihood() - all.logLikelihood())}
			if o.evidence >= strongest {
				best, strongest = o, o.evidence
			}
			if before.withError == 0 {
				first = o
			}
		}
		before.add(&periods[i], 1)
		after.add(&periods[i], -1)
	}
	if best.split == 0 {
		return best, false
	}
	if first.evidence >= nearlyBest*strongest { // a new error's first few messages belong to it, and a replay must not miss them
		best = first
	}
	return best, best.isClear() && !best.isPeriodic(periods[:best.split], periods[best.split:])
}

// isClear reports whether the rise is large. A release that moves the failing line gives an old error a new ID, so whatever similar
// errors have lost counts as this one's usual share.
func (o *onset) isClear() bool {
	inherited := max(0, o.before.withAlike/o.before.messages-o.after.withAlike/o.after.messages)
	usual := o.before.share() + inherited
	return o.after.share() >= min(riseFactor*usual, usual+risePoints)
}

// isPeriodic reports whether the error comes in bursts as it always has, as it does with a scheduled job. Either there were similar
// bursts before the onset, or the time without the error is no longer than the pauses since.
func (o *onset) isPeriodic(before, after []trail.ErrorRate) bool {
	bursts, inBurst := 0, false
	for _, r := range before {
		isHigh := r.WithError >= minAffected && float64(r.WithError) >= o.after.share()*float64(r.Messages)*3/4
		if isHigh && !inBurst {
			bursts++
		}
		inBurst = isHigh
	}
	var pause, longestPause int64 // in messages
	for _, r := range after {
		if pause += r.Messages; r.WithError > 0 {
			pause = 0
		}
		longestPause = max(longestPause, pause)
	}
	return bursts >= 2 || float64(longestPause) > o.before.messages/2
}

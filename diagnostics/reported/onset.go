package reported

import (
	"github.com/contrailmq/contrail/diagnostics/changes"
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

func countsOf(periods []trail.ErrorRate) (c counts) {
	for _, r := range periods {
		c.messages += float64(r.Messages)
		c.withError += float64(r.WithError)
		c.withAlike += float64(r.WithAlike)
	}
	return c
}

func (c *counts) share() float64 { return min(1, c.withError/c.messages) }

// An onset is the time from which an error has been clearly more frequent than before.
type onset struct {
	fromMicros, lastMicros int64
	before, after          counts // after ends with the error's last period
}

// findOnset returns the split of the periods that best explains them as two different shares, if the later one is clearly higher.
// An error that is as old as the reports has no onset.
func findOnset(periods []trail.ErrorRate) (o onset, found bool) {
	for len(periods) > 0 && periods[len(periods)-1].WithError == 0 {
		periods = periods[:len(periods)-1]
	}
	var first changes.Split // at the error's first period
	share := func(i int) changes.Share {
		return changes.Share{Part: float64(periods[i].WithError), Total: float64(periods[i].Messages)}
	}
	best := changes.BestSplit(len(periods), share, func(x *changes.Split) bool {
		hasRisen := min(1, x.After.Part/x.After.Total) > x.Before.Part/x.Before.Total
		isEligible := x.Before.Total >= minBaseline && x.After.Part >= minAffected && hasRisen
		if isEligible && x.Before.Part == 0 {
			first = *x
		}
		return isEligible
	})
	if best.Surprise < minEvidence {
		return onset{}, false
	}
	if first.Surprise >= nearlyBest*best.Surprise { // a new error's first few messages belong to it, and a replay must not miss them
		best = first
	}
	before, after := periods[:best.At], periods[best.At:]
	o = onset{fromMicros: after[0].FromMicros, lastMicros: after[len(after)-1].LastMicros, before: countsOf(before), after: countsOf(after)}
	return o, o.isClear() && !o.isPeriodic(before, after)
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

package followup

import (
	"cmp"
	"math"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A State describes a value whose follow-up was not found.
type State int

// States.
const (
	Underway State = iota // its time is not up yet
	Queued                // it may be waiting behind older values that are still arriving
	Unknown               // its follow-up may be in a gap
	Overdue
)

// A Pace holds the current delays of a step's values.
type Pace struct {
	UsualMicros int64 `json:"usualMicros"` // the time that every key is given
	// LateFromMicros is 0 unless late keys are still arriving. The keys that were stored since then may be queued behind those.
	LateFromMicros int64 `json:"lateFromMicros"`
	DelayMicros    int64 `json:"delayMicros"` // how long the last of the late keys took
}

// A Wait has all that decides whether a value is overdue.
type Wait struct {
	Pace
	NowMicros int64
	// Gaps has the times at which a follow-up would not be seen: the trail lacks them, they were not read, or a message of the later
	// step is not indexed.
	Gaps trail.Offsets
	// AcceptsLate reports that a follow-up still counts after the usual time, so that a gap at any later time may hide it.
	AcceptsLate bool
}

// StateOf returns the state of a value that was stored at a time, and has no follow-up.
func (w Wait) StateOf(storedMicros int64) State {
	due := storedMicros + w.UsualMicros
	watchedUntil := due
	if w.AcceptsLate { // the trail always lacks the last moments
		watchedUntil = max(due, w.NowMicros-trail.UsualLag.Microseconds())
	}
	nextGap := w.Gaps.After(storedMicros)
	switch {
	case due > w.NowMicros:
		return Underway
	case w.LateFromMicros > 0 && storedMicros >= w.LateFromMicros:
		return Queued
	case nextGap < len(w.Gaps) && w.Gaps[nextGap].From < watchedUntil:
		return Unknown
	}
	return Overdue
}

// IsUnderway reports whether a value may still arrive by itself.
func (p Pace) IsUnderway(storedMicros, nowMicros int64) bool {
	return Wait{Pace: p, NowMicros: nowMicros}.StateOf(storedMicros) != Overdue
}

// GapsIn returns the times for which the trail may lack messages.
func GapsIn(c *trail.Coverage) (gaps trail.Offsets) {
	for _, source := range []string{trail.SourceLog, trail.SourceElsewhere} {
		for _, g := range c.Missing(trail.Need{Source: source, FromMicros: c.FromMicros}) {
			gaps.Add(g.FromMicros, cmp.Or(g.ToMicros, math.MaxInt64))
		}
	}
	return gaps
}

package engine

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// An alert keeps firing after its problem has ended: a measure over a window stays high until the window has passed, and a resolution
// waits for a relapse. This file finds that end, so that the alert's text can be in the past tense.

// currentWindow is the period that counts as the present.
const currentWindow = inspect.DeadCurrent

// A present describes the newest part of a measure's window.
type present struct {
	value float64 // the measure over currentWindow
	last  int64   // when the last event that it counts was seen, in Unix ms; 0 if the measure has no window, or that is unknown
}

// easedFactor is how far a rate or a share must have fallen below its mean over the window. A smaller drop can be chance.
const easedFactor = 4

// followPresent updates the end of the alert's problem, after its value has been updated.
func (a *Alarm) followPresent(p present) {
	isCount := a.Unit() == rules.UnitMessages || a.Unit() == rules.UnitRows
	eased := p.value == 0 || !isCount && p.value <= min(a.Threshold, a.Value/easedFactor)
	if !eased || isCount || a.LastEvent == 0 { // the stragglers after a burst do not move its end
		a.LastEvent = p.last
	}
	a.Ended, a.Stale = 0, false
	if eased && p.last != 0 {
		a.Ended = a.LastEvent
	}
}

// followAbsence handles a firing alert whose condition did not match at an evaluation, either because it has ended or because
// data is missing.
func (a *Alarm) followAbsence(at int64) {
	a.Stale = a.Kept == at
	if !a.Stale {
		a.Ended = cmp.Or(a.Ended, a.LastEvent, a.Seen)
	}
}

// HasEnded reports whether the problem of an alert that has not resolved yet is over.
func (a *Alarm) HasEnded() bool { return a.State != Resolved && a.Ended != 0 }

// A rise is the growth of a counter between two evaluations.
type rise struct {
	at time.Time
	by float64
}

// present returns the growth of some counters within currentWindow. increase must have been called for them in this evaluation.
func (t *Trends) present(names ...string) (p present) {
	for _, name := range names {
		s := t.series[name]
		if s == nil {
			continue
		}
		for _, r := range s.rises {
			p.last = max(p.last, r.at.UnixMilli())
			if t.now.Sub(r.at) < currentWindow {
				p.value += r.by
			}
		}
	}
	return p
}

// addRise records the growth of a counter. It keeps the rises within currentWindow, and the last one however old it is.
func (s *series) addRise(r rise) {
	for len(s.rises) > 0 && r.at.Sub(s.rises[0].at) >= currentWindow {
		s.rises = s.rises[1:]
	}
	s.rises = append(s.rises, r)
}

// shareOf returns p as a share of all.
func (p present) shareOf(all present) present {
	p.value /= max(all.value, 1)
	return p
}

// presentSlope describes a gauge whose trend is slope. It has stopped growing once it has fallen to half of its peak in the window.
func (t *Trends) presentSlope(name string, slope float64) present {
	s := t.series[name]
	if s == nil {
		return present{}
	}
	peak := s.points[0]
	for _, p := range s.points {
		if p.value > peak.value {
			peak = p
		}
	}
	if s.points[len(s.points)-1].value <= peak.value/2 {
		slope = 0
	}
	return present{value: slope, last: peak.at.UnixMilli()}
}

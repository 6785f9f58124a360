package flows

import "slices"

// A Repair is the advice on replaying some stopped keys.
type Repair struct {
	// Period has the messages to replay. It is empty if no replay is advised.
	Period
	Keys int // that were consumed without a follow-up
	// Usual counts those of them that are left out, because they stopped while the step worked as usual.
	Usual int
	// The remaining fields are the reasons why a replay of the period may do harm.
	MayBeFiltered bool   // some of its keys may have stopped on purpose
	Held          int    // keys that may be waiting inside the application
	Blocked       int    // keys that have not reached another step either
	Awaits        string // one such step
}

// Repair returns the advice for a list of stopped keys, which must be in order.
func (h *History) Repair(stops []Stop) (r Repair) {
	absent := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool { return !stop.claimsAbsence() })
	r.Keys, r.MayBeFiltered = len(absent), h.Habit == Unsettled
	hasDeadLetters := slices.ContainsFunc(stops, func(stop Stop) bool { return stop.Reason == Dead })
	switch {
	case h.Habit == PassesSome:
		absent = nil
	case h.Broken.FromMicros == 0:
		r.MayBeFiltered = r.MayBeFiltered || h.areScattered(absent)
	default:
		during := slices.DeleteFunc(slices.Clone(absent), func(stop Stop) bool { return !h.Broken.has(stop.StoredMicros) })
		// The sample does not know why its keys are missing, and dead letters are no sign of a filter.
		if len(absent)-len(during) >= minRecurring || h.missesWhenWorking && !hasDeadLetters {
			absent, r.MayBeFiltered = during, true
		}
	}
	if r.Usual = r.Keys - len(absent); len(absent) == 0 {
		return r
	}
	r.Period = Period{absent[0].StoredMicros, absent[len(absent)-1].StoredMicros + 1}
	for i := range absent {
		r.Held += order(h.MayBeHeld(absent[i].StoredMicros))
	}
	for i := range stops {
		if stop := &stops[i]; stop.Reason == Blocked && r.has(stop.StoredMicros) {
			r.Blocked, r.Awaits = r.Blocked+1, stop.Awaits
		}
	}
	return r
}

// areScattered reports whether some stops are far apart among keys that have arrived, as those of a rare filter do.
func (h *History) areScattered(stops []Stop) bool {
	if len(stops) < minRecurring {
		return false
	}
	keys := h.keysPerMicro * float64(stops[len(stops)-1].StoredMicros-stops[0].StoredMicros)
	return float64(len(stops)) < minLoss*keys
}

func (p Period) has(micros int64) bool { return p.FromMicros <= micros && micros < p.ToMicros }

package flows

import "slices"

// A Repair says whether some stopped keys should be replayed.
type Repair struct {
	// Period has the messages to replay. It is empty if no replay is advised.
	Period
	Keys int // that were consumed without a follow-up
	// Earlier counts those of them that are left out, because they stopped while the step worked as usual.
	Earlier int
	// The remaining fields count the keys in the period whose replay may do harm.
	Held    int    // they may be waiting inside the application
	Blocked int    // they have not reached another step either
	Awaits  string // one such step
}

// Repair returns the advice for a list of stopped keys.
func (h *History) Repair(stops []Stop) (r Repair) {
	for i := range stops {
		stop := &stops[i]
		if !stop.claimsAbsence() {
			continue
		}
		r.Keys++
		if h.Habit == PassesSome || stop.StoredMicros < h.BrokenFromMicros {
			r.Earlier++
			continue
		}
		if r.FromMicros == 0 {
			r.FromMicros = stop.StoredMicros
		}
		r.ToMicros = stop.StoredMicros + 1
		r.Held += order(h.MayBeHeld(stop.place.Broker, stop.place.QueueID, stop.StoredMicros))
	}
	blocked := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool {
		return stop.Reason != Blocked || stop.StoredMicros < r.FromMicros || stop.StoredMicros >= r.ToMicros
	})
	if r.Blocked = len(blocked); r.Blocked > 0 {
		r.Awaits = blocked[0].Awaits
	}
	return r
}

package groups

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Rates do not show a group's capacity if stalls cover at least 1/paceStallShare of their time.
const paceStallShare = 10

// uninterrupted returns the first step between from and to, in µs, after which no gap in the trail and no stall of a
// broker lowers the measured rates.
func (l *Snapshot) uninterrupted(from, to int64, nextStep func(int64) int64) (since int64) {
	since = from
	for i := range l.Work.Holes {
		if h := &l.Work.Holes[i]; h.ToMicros > since && h.FromMicros < to && l.hidesRates(h) {
			since = nextStep(h.ToMicros)
		}
	}
	stalls := merged(l.Work.Stalls)
	for _, s := range stalls {
		if s.To <= since {
			continue
		}
		if since >= to || paceStallShare*stalledFor(stalls, since, to) < to-since {
			break
		}
		since = nextStep(s.To)
	}
	return since
}

// hidesRates reports whether a gap may hide arrivals or acks of the group. Both are derived from the log.
func (l *Snapshot) hidesRates(h *trail.Shipped) bool {
	reads := func(q inspect.GroupQueue) bool { return q.Broker == h.Broker }
	return h.Source == trail.SourceLog && (h.Broker == "" || slices.ContainsFunc(l.Group.Queues, reads))
}

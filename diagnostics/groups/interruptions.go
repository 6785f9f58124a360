package groups

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Rates do not show a group's capacity if broker stalls cover at least 1/paceStallShare of the time over which they
// were measured.
const paceStallShare = 10

// uninterrupted returns the earliest step boundary between from and to, in µs, after which the measured rates are not
// lowered by a gap in the trail or a broker stall.
func (snap *Snapshot) uninterrupted(from, to int64, nextStep func(int64) int64) (since int64) {
	since = from
	for i := range snap.Work.Holes {
		if h := &snap.Work.Holes[i]; h.ToMicros > since && h.FromMicros < to && snap.hidesRates(h) {
			since = nextStep(h.ToMicros)
		}
	}
	stalls := merged(snap.Work.Stalls)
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
func (snap *Snapshot) hidesRates(h *trail.Shipped) bool {
	reads := func(q inspect.GroupQueue) bool { return q.Broker == h.Broker }
	return h.Source == trail.SourceLog && (h.Broker == "" || slices.ContainsFunc(snap.Group.Queues, reads))
}

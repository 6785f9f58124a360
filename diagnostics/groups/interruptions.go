package groups

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// What is counted during a gap in the trail or a broker's stall is less than a consumer group's members can do.
const (
	byGap   = "gap"
	byStall = "stall"

	paceStallShare = 10 // rates do not count when stalls cover at least 1/paceStallShare of their time
)

// uninterrupted is the first step between from and to behind which rates tell what the members can do, µs. cause says
// why it is later than from.
func (l *Look) uninterrupted(from, to int64, nextStep func(int64) int64) (since int64, cause string) {
	since = from
	for i := range l.Work.Holes {
		if h := &l.Work.Holes[i]; h.ToMicros > since && h.FromMicros < to && l.hidesRates(h) {
			since, cause = nextStep(h.ToMicros), byGap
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
		since, cause = nextStep(s.To), byStall
	}
	return since, cause
}

// hidesRates says that a gap may lack messages or acknowledgements of the consumer group: both are rows of the log.
func (l *Look) hidesRates(h *trail.Shipped) bool {
	reads := func(q inspect.GroupQueue) bool { return q.Broker == h.Broker }
	return h.Source == trail.SourceLog && (h.Broker == "" || slices.ContainsFunc(l.Group.Queues, reads))
}

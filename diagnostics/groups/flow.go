package groups

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Flow holds a group's arrival and acknowledgment rates over the most recent part of the time range.
type Flow struct {
	// In is the rate at which messages are stored in the group's topics.
	In float64 `json:"inPerSecond"`
	// Out is the rate at which the group acknowledges messages.
	Out float64 `json:"acknowledgedPerSecond"`
	// Lag is the group's current backlog.
	Lag int64 `json:"lagMessages"`
	// Hot is the queue that receives the most messages.
	Hot trail.QueueRef `json:"hotQueue"`
	// HotShare is that queue's share of the arrivals, from 0 to 1.
	HotShare float64 `json:"hotShare"`
	// HotLag is that queue's share of the backlog, from 0 to 1.
	HotLag float64 `json:"hotLagShare"`
	// Queues is the number of queues of the topic with the largest backlog. If topics tie, it is the highest number
	// among them.
	Queues int `json:"queues"`
	// SpanMicros is the time that the rates cover. It is 0 if they are unknown.
	SpanMicros int64 `json:"spanMicros"`
	// Busy reports that the group was behind throughout that time, so the acknowledgment rate is its capacity.
	Busy bool `json:"busy"`

	arrived, arrivedMicros int64 // the messages from which HotShare is computed, and the time in which they arrived
}

// flowSpan is how far back from the end of the range the rates are measured.
const flowSpan = 5 * 60 * second

// FlowOf measures the group's arrival and acknowledgment rates. Those of a busy group come from the ledger, because the
// trail may have gaps, and its longer span may start before the group fell behind.
func FlowOf(snap *Snapshot) Flow {
	f := Flow{Lag: snap.Group.LagMessages}
	var largest topicBacklog
	for _, t := range snap.topicBacklogs() {
		if cmp.Or(cmp.Compare(t.lag, largest.lag), t.queues-largest.queues) > 0 {
			largest = t
		}
	}
	f.Queues = largest.queues
	if snap.NoTrail == "" && snap.StepMicros > 0 {
		f.measure(snap)
	}
	if s := snap.Diagnosis.Summary; snap.busy() {
		f.Busy, f.In, f.Out, f.SpanMicros = true, s.Arrivals, s.Completions, findings.Window.Microseconds()
	}
	return f
}

// measure computes the rates over whole steps, because the newest step is still being written.
func (f *Flow) measure(snap *Snapshot) {
	step := snap.StepMicros
	to := snap.ToMicros / step * step
	from := max((snap.FromMicros+step-1)/step*step, min(to-flowSpan, to-3*step))
	from = max(from, min(firstArrival(snap.Work.Arrived, from), to-3*step)) // skip the time before the first message
	if to <= from {
		return
	}
	f.SpanMicros = (to - from) / step * cmp.Or(snap.Work.SliceMicros, step)
	f.arrivedMicros = f.SpanMicros
	arrivals := map[trail.QueueRef]int64{}
	for _, a := range snap.Work.Arrived {
		if a.AtMicros >= from && a.AtMicros < to && !isRetry(a.Topic) {
			arrivals[a.QueueRef] += a.To - a.From
			f.arrived += a.To - a.From
		}
	}
	out := uint64(0)
	for _, s := range snap.Work.Settled {
		if s.AtMicros >= from && s.AtMicros < to && !isRetry(s.Topic) {
			out += s.Acknowledged
		}
	}
	seconds := float64(f.SpanMicros) / float64(second)
	f.In, f.Out = float64(f.arrived)/seconds, float64(out)/seconds
	if f.arrived == 0 {
		return
	}
	f.Hot = slices.MaxFunc(slices.Collect(maps.Keys(arrivals)), func(a, b trail.QueueRef) int {
		return cmp.Or(cmp.Compare(arrivals[a], arrivals[b]), trail.CompareQueues(b, a))
	})
	f.HotShare = float64(arrivals[f.Hot]) / float64(f.arrived)
	if f.Lag > 0 {
		f.HotLag = float64(snap.lagOf(f.Hot)) / float64(f.Lag)
	}
}

func firstArrival(all []trail.ArrivedStep, from int64) int64 {
	first := int64(math.MaxInt64)
	for i := range all {
		if at := all[i].AtMicros; at >= from && at < first && !isRetry(all[i].Topic) {
			first = at
		}
	}
	return first
}

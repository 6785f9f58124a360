package groups

import (
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Backlog is a group's number of unacknowledged messages over time.
type Backlog struct {
	// At is the end of each step, in Unix microseconds.
	At []int64 `json:"atMicros"`
	// Messages is the backlog at each of those times.
	Messages []int64 `json:"messages"`
	// Unknown is the number of queues that are left out because their backlog is unknown.
	Unknown int `json:"queuesUnknown"`
	// Estimated reports that the group filters by tag, and that earlier values assume today's mix of tags.
	Estimated bool `json:"estimated,omitempty"`
}

// BacklogOf computes the backlog at the end of each step, from each queue's end offset and the group's offset in it.
func BacklogOf(snap *Snapshot) (b Backlog) {
	if snap.NoTrail != "" || snap.Group.Model == broadcasting || snap.StepMicros <= 0 {
		return b
	}
	first := snap.FromMicros / snap.StepMicros * snap.StepMicros
	for at := first; at < snap.ToMicros; at += snap.StepMicros {
		b.At = append(b.At, min(at+snap.StepMicros, snap.ToMicros)) // the end of the step
	}
	b.Messages = make([]int64, len(b.At))
	arrived, settled := map[trail.QueueRef][]trail.ArrivedStep{}, map[trail.QueueRef][]trail.SettledStep{}
	for _, a := range snap.Work.Arrived {
		arrived[a.QueueRef] = append(arrived[a.QueueRef], a)
	}
	for _, s := range snap.Work.Settled {
		settled[s.QueueRef] = append(settled[s.QueueRef], s)
	}
	for i := range snap.Group.Queues {
		q := &snap.Group.Queues[i]
		if !isRetry(q.Topic) && !subscribes(&snap.Group, q.Topic) {
			continue
		}
		if !b.add(snap, q, arrived[refOf(q)], settled[refOf(q)], first) {
			b.Unknown++
		}
	}
	if n := len(b.At); n > 0 && snap.Current() {
		b.Messages[n-1] = snap.Group.LagMessages
	}
	if snap.Work.SliceMicros > 0 && len(b.At) > 0 {
		i, _ := slices.BinarySearch(b.At[:len(b.At)-1], firstSeen(snap)+1)
		b.At, b.Messages = b.At[i:], b.Messages[i:]
	}
	return b
}

// firstSeen returns the time of the first sample or, without any, that of the oldest waiting message. The offsets may
// have moved between samples, so the backlog before that time is unknown.
func firstSeen(snap *Snapshot) int64 {
	var times []int64
	for _, a := range snap.Work.Arrived {
		times = append(times, a.AtMicros)
	}
	for _, s := range snap.Work.Settled {
		times = append(times, s.AtMicros)
	}
	if len(times) == 0 {
		return snap.Group.OldestWaiting * 1000
	}
	return slices.Min(times)
}

// onlyAcks reports whether there is no sign that a reset or a filter has changed the backlog of a topic's queue.
func onlyAcks(snap *Snapshot, topic string, settled []trail.SettledStep) bool {
	return !slices.ContainsFunc(settled, func(s trail.SettledStep) bool { return s.Jumped }) &&
		!filters(&snap.Group, topic)
}

func filters(g *inspect.Group, topic string) bool {
	return slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool {
		return s.Topic == topic && s.Expression != "*" && s.Expression != ""
	})
}

// wantedShare returns the part of a queue's messages that the group's tag filter accepts. The trail has only offsets, so
// the share comes from the present: from the backlog if that is long enough to tell, and otherwise from recent deliveries.
func wantedShare(snap *Snapshot, q *inspect.GroupQueue) float64 {
	const sample = 100
	recent := snap.Diagnosis.Summary
	switch {
	case q.Unsettled() < sample && recent != nil && filters(&snap.Group, q.Topic):
		return 1 - recent.Unwanted
	case q.Filtered > 0:
		return float64(q.Lag) / float64(q.Unsettled())
	}
	return 1
}

func (b *Backlog) add(snap *Snapshot, q *inspect.GroupQueue, arrived []trail.ArrivedStep, settled []trail.SettledStep,
	first int64) bool {
	end, offset := q.Max, q.Max-q.Unsettled() // the current offsets hold for the whole range if they have not moved
	switch {
	case len(arrived) > 0:
		end = arrived[0].From
	case !snap.Current():
		return false
	}
	switch {
	case q.ByKey: // acks arrive in any order, so count them back from the present
		if !snap.Current() || snap.Work.SliceMicros > 0 || !onlyAcks(snap, q.Topic, settled) {
			return false
		}
		settled = slices.Clone(settled)
		for i := len(settled) - 1; i >= 0; i-- {
			settled[i].To, offset = offset, offset-int64(settled[i].Acknowledged)
		}
	case len(settled) > 0 && settled[0].From >= 0:
		offset = settled[0].From
	case len(settled) > 0:
		offset = min(settled[0].To, end)
	case !snap.Current() && q.LastCommit*1000 > snap.FromMicros:
		return false
	}
	share := wantedShare(snap, q)
	b.Estimated = b.Estimated || share < 1
	for i := range b.At {
		from := first + int64(i)*snap.StepMicros
		for len(arrived) > 0 && arrived[0].AtMicros <= from {
			end, arrived = arrived[0].To, arrived[1:]
		}
		for len(settled) > 0 && settled[0].AtMicros <= from {
			offset, settled = settled[0].To, settled[1:]
		}
		b.Messages[i] += int64(math.Round(share * float64(max(0, end-offset))))
	}
	return true
}

package groups

import (
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Flow is what came in for a group and what it acknowledged, over the newest part of the span.
type Flow struct {
	In          float64        `json:"inPerSecond"`           // messages stored in the topics that it reads
	Out         float64        `json:"acknowledgedPerSecond"` // offsets that it went over
	Lag         int64          `json:"lagMessages"`
	Hot         trail.QueueRef `json:"hotQueue"`    // that gets most
	HotShare    float64        `json:"hotShare"`    // of what came in
	HotLag      float64        `json:"hotLagShare"` // of the backlog
	Queues      int            `json:"queues"`      // of the topic with the largest backlog, else with most queues
	SpanMicros  int64          `json:"spanMicros"`  // that the rates are of; 0: they are not known
	Busy        bool           `json:"busy"`        // all the time: the rates are what its members can do
	messagesIn  int64
	ofTopic     string
	lagOfQueue  map[trail.QueueRef]int64
	cameToQueue map[trail.QueueRef]int64
}

// flowSpan is how much of the span rates are of: what was an hour ago helps nobody now.
const flowSpan = 5 * 60 * second

// FlowOf measures what comes in and goes out.
func FlowOf(l *Look, b *Backlog) (f Flow) {
	f.Lag = l.Group.LagMessages
	f.lagOfQueue, f.cameToQueue = map[trail.QueueRef]int64{}, map[trail.QueueRef]int64{}
	lagOf, queuesOf := map[string]int64{}, map[string]int{}
	for i := range l.Group.Queues {
		q := &l.Group.Queues[i]
		if isRetry(q.Topic) || !wanted(&l.Group, q.Topic) || q.Stranded != "" {
			continue
		}
		f.lagOfQueue[refOf(q)] = q.Lag
		lagOf[q.Topic] += q.Lag
		queuesOf[q.Topic]++
	}
	for topic, n := range queuesOf {
		better := lagOf[topic] > lagOf[f.ofTopic] || lagOf[topic] == lagOf[f.ofTopic] && n > f.Queues
		if f.ofTopic == "" || better || lagOf[topic] == lagOf[f.ofTopic] && n == f.Queues && topic < f.ofTopic {
			f.ofTopic, f.Queues = topic, n
		}
	}
	if l.NoTrail != "" || l.StepMicros <= 0 {
		return f
	}
	f.measure(l, b)
	return f
}

// measure counts whole steps: the newest one is still being written. While a group is behind, only the time since then
// counts: it is when its members do all that they can.
func (f *Flow) measure(l *Look, b *Backlog) {
	step := l.StepMicros
	to := l.ToMicros / step * step
	from := max((l.FromMicros+step-1)/step*step, min(to-flowSpan, to-3*step))
	from = max(from, min(firstArrival(l.Work.Arrived, from), to-3*step)) // before it nothing was to do
	nextStep := func(at int64) int64 { return (at + step - 1) / step * step }
	behind := max(f.behindSince(b, from, to, step), nextStep(l.changedAt())) // others may have done more, or less
	if whole := l.uninterrupted(behind, to, nextStep); to-whole >= max(busyMicros, 2*step) {
		from, f.Busy = whole, true
	}
	if to <= from {
		return
	}
	read := step
	if l.Work.SliceMicros > 0 {
		read = l.Work.SliceMicros
	}
	f.SpanMicros = (to - from) / step * read
	for _, a := range l.Work.Arrived {
		if a.AtMicros >= from && a.AtMicros < to && !isRetry(a.Topic) {
			f.cameToQueue[a.QueueRef] += a.To - a.From
			f.messagesIn += a.To - a.From
		}
	}
	out := uint64(0)
	for _, s := range l.Work.Settled {
		if s.AtMicros >= from && s.AtMicros < to && !isRetry(s.Topic) {
			out += s.Acknowledged
		}
	}
	seconds := float64(f.SpanMicros) / float64(second)
	f.In, f.Out = float64(f.messagesIn)/seconds, float64(out)/seconds
	f.hottest()
}

// changedAt is when a member joined, left or connected last, up to the span's end, µs; 0: not known. Connections tell
// of a broker's restart before the trail does.
func (l *Look) changedAt() (at int64) {
	if n := len(l.Work.Changes); n > 0 {
		at = l.Work.Changes[n-1].AtMicros
	}
	for i := range l.Group.Members {
		if connected := l.Group.Members[i].ConnectedAt * 1000; connected <= l.ToMicros || l.Current() {
			at = max(at, connected)
		}
	}
	return at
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

// busyMicros is how long a group must have been behind until its rates tell what it can do.
const busyMicros = 30 * second

// behindSince is the begin of the newest steps in which the backlog was never small.
func (f *Flow) behindSince(b *Backlog, from, to, step int64) int64 {
	since := to
	for i := len(b.At) - 1; i >= 0; i-- {
		switch at := b.At[i]; {
		case at > to:
		case at-step < from || b.Messages[i] <= max(fewMessages, f.Lag/10):
			return since
		default:
			since = at - step
		}
	}
	return since
}

// fewMessages are no backlog.
const fewMessages = 10

func (f *Flow) hottest() {
	refs := make([]trail.QueueRef, 0, len(f.cameToQueue))
	for ref := range f.cameToQueue {
		refs = append(refs, ref)
	}
	slices.SortFunc(refs, compareRefs)
	most := int64(0)
	for _, ref := range refs {
		if n := f.cameToQueue[ref]; n > most {
			most, f.Hot = n, ref
		}
	}
	if f.messagesIn > 0 {
		f.HotShare = float64(most) / float64(f.messagesIn)
	}
	if f.Lag > 0 {
		f.HotLag = float64(f.lagOfQueue[f.Hot]) / float64(f.Lag)
	}
}

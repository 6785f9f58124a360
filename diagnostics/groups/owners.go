package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Owners is the ownership history of a group's queues, derived from deliveries. A queue without deliveries may have no
// known owner.
type Owners struct {
	// Answer summarizes the history in one sentence.
	Answer Sentence `json:"answer"`
	// Queues lists at most 64 queues, preferring those with gaps, changes of owner or a backlog.
	Queues []QueueOwners `json:"queues"`
	// Omitted is the number of queues that are not listed.
	Omitted int `json:"omitted"`

	gaps    int64 // queues with a gap, including those that are not listed
	gapOpen bool  // one of those gaps has not ended
}

// QueueOwners is the ownership history of one queue.
type QueueOwners struct {
	// Queue identifies the queue.
	Queue trail.QueueRef `json:"queue"`
	// Lag is the queue's current backlog.
	Lag int64 `json:"lagMessages"`
	// Changes is the number of times that the owner changed.
	Changes int `json:"changes"`
	// Spans lists the periods of ownership and the gaps between them, oldest first.
	Spans []Span `json:"spans"`
}

// A Span is a period in which a queue had one owner, or in which messages waited and no consumer pulled them.
type Span struct {
	// Client is the owner's client ID. It is empty for a gap.
	Client string `json:"client"`
	// FromMicros is the start of the period.
	FromMicros int64 `json:"fromMicros"`
	// ToMicros is the end of the period.
	ToMicros int64 `json:"toMicros"`
	// Waiting is the number of messages that waited during a gap.
	Waiting int64 `json:"waiting"`
}

const (
	// MaxOwnedQueues limits the queues in Owners.
	MaxOwnedQueues = 64
	maxSpans       = 200 // per queue; the newest are kept
)

// OwnersOf reconstructs the ownership history of each queue.
func OwnersOf(snap *Snapshot) Owners {
	out := Owners{}
	if snap.NoTrail != "" {
		out.Answer = snap.noTrail("owners")
		return out
	}
	if snap.unassigned() {
		out.Answer = newSentence("owners-shared")
		return out
	}
	h := history{snap: snap, left: map[string][]int64{}, arrived: map[trail.QueueRef][]trail.ArrivedStep{},
		owners: snap.owners(), online: snap.online()}
	for i := range snap.Work.Changes {
		if c := &snap.Work.Changes[i]; c.Code() == trail.ConsumerLeft {
			h.left[c.Client] = append(h.left[c.Client], c.AtMicros)
		}
	}
	for _, a := range snap.Work.Arrived {
		h.arrived[a.QueueRef] = append(h.arrived[a.QueueRef], a)
	}
	pops := snap.popped() // earlier pop consumers owned no queues
	owned := slices.DeleteFunc(slices.Clone(snap.Work.Taken),
		func(t trail.TakenStep) bool { return t.Client == "" || pops(t.Client) })
	for _, taken := range byQueue(owned) {
		if !isRetry(taken[0].Topic) {
			out.Queues = append(out.Queues, h.queue(taken))
		}
	}
	for i := range snap.Group.Queues {
		h.addIdleQueue(&out, &snap.Group.Queues[i])
	}
	out.Answer = h.summarize(out.Queues)
	for i := range out.Queues {
		if q := &out.Queues[i]; q.gaps() > 0 {
			out.gaps, out.gapOpen = out.gaps+1, out.gapOpen || q.Spans[len(q.Spans)-1].Client == ""
		}
	}
	slices.SortStableFunc(out.Queues, func(a, b QueueOwners) int {
		return cmp.Or(cmp.Compare(b.gaps(), a.gaps()), cmp.Compare(b.Changes, a.Changes), cmp.Compare(b.Lag, a.Lag),
			trail.CompareQueues(a.Queue, b.Queue))
	})
	if len(out.Queues) > MaxOwnedQueues {
		out.Omitted = len(out.Queues) - MaxOwnedQueues
		out.Queues = out.Queues[:MaxOwnedQueues]
	}
	slices.SortFunc(out.Queues, func(a, b QueueOwners) int { return trail.CompareQueues(a.Queue, b.Queue) })
	return out
}

func byQueue(all []trail.TakenStep) (parts [][]trail.TakenStep) {
	for from := 0; from < len(all); {
		to := from + 1
		for to < len(all) && all[to].QueueRef == all[from].QueueRef {
			to++
		}
		parts, from = append(parts, all[from:to]), to
	}
	return parts
}

type history struct {
	snap    *Snapshot
	left    map[string][]int64 // when each consumer left, in microseconds
	arrived map[trail.QueueRef][]trail.ArrivedStep
	owners  map[trail.QueueRef]string // current owners
	online  []string
}

func (h *history) queue(taken []trail.TakenStep) QueueOwners {
	out := QueueOwners{Queue: taken[0].QueueRef, Lag: h.snap.lagOf(taken[0].QueueRef)}
	last, end := Span{}, int64(0) // end is one past the highest delivered offset
	for _, t := range taken {
		if t.Client != last.Client || h.leftWithin(last.Client, last.ToMicros, t.FirstMicros) > 0 {
			if last.Client != "" {
				out.Changes++
				out.endSpan(h, last, end, t.FirstMicros)
			}
			last = Span{Client: t.Client, FromMicros: t.FirstMicros}
		}
		last.ToMicros, end = max(last.ToMicros, t.LastMicros), max(end, t.To)
	}
	out.addNewestSpan(h, last, end)
	out.Spans = out.Spans[max(0, len(out.Spans)-maxSpans):]
	return out
}

// endSpan appends a finished span. If messages waited until the next delivery, it also appends a span without an
// owner.
func (q *QueueOwners) endSpan(h *history, last Span, end, next int64) {
	q.Spans = append(q.Spans, last)
	if first, waiting := h.countWaiting(q.Queue, end, next); waiting > 0 {
		from := max(first, last.ToMicros)
		if next-from >= ledger.Step.Microseconds() { // arrivals are not timed more finely
			q.Spans = append(q.Spans, Span{FromMicros: from, ToMicros: next, Waiting: waiting})
		}
	}
}

// addNewestSpan appends the newest span, which lasts until the end of the range if its owner is still online.
func (q *QueueOwners) addNewestSpan(h *history, last Span, end int64) {
	left := h.leftWithin(last.Client, last.ToMicros, h.snap.ToMicros)
	_, here := slices.BinarySearch(h.online, last.Client)
	switch {
	case h.snap.Current() && h.owners[q.Queue] == last.Client, left == 0 && here && h.owners[q.Queue] == "":
		last.ToMicros = h.snap.ToMicros
		q.Spans = append(q.Spans, last)
	case left > 0 || !here:
		q.endSpan(h, last, end, h.snap.ToMicros)
	default: // the new owner has not received anything yet
		q.Spans = append(q.Spans, last)
	}
}

// addIdleQueue adds a queue that had no deliveries in the range.
func (h *history) addIdleQueue(out *Owners, q *inspect.GroupQueue) {
	ref := refOf(q)
	known := slices.ContainsFunc(out.Queues, func(o QueueOwners) bool { return o.Queue == ref })
	if known || isRetry(q.Topic) || !subscribes(&h.snap.Group, q.Topic) {
		return
	}
	one := QueueOwners{Queue: ref, Lag: q.Lag}
	owner := h.owners[ref]
	if owner != "" && h.snap.Current() {
		one.Spans = []Span{{Client: owner, FromMicros: max(h.snap.FromMicros, h.connected(owner)),
			ToMicros: h.snap.ToMicros}}
	}
	if owner == "" && q.Lag > 0 && h.snap.Current() {
		since, _ := h.countWaiting(ref, q.Max-q.Unsettled(), h.snap.ToMicros) // 0 if they arrived before the range
		since = max(since, h.snap.FromMicros)
		if q.Filtered > 0 {
			since = max(since, q.OldestWaiting*1000)
		}
		if h.snap.ToMicros-since > findings.JoinWithin.Microseconds() {
			one.Spans = []Span{{FromMicros: since, ToMicros: h.snap.ToMicros, Waiting: q.Lag}}
		}
	}
	out.Queues = append(out.Queues, one)
}

func (h *history) connected(client string) int64 {
	for i := range h.snap.Group.Members {
		if m := &h.snap.Group.Members[i]; m.ClientID == client {
			return m.ConnectedAt * 1000
		}
	}
	return 0
}

func (h *history) leftWithin(client string, from, to int64) int64 {
	for _, at := range h.left[client] {
		if at >= from && at <= to {
			return at
		}
	}
	return 0
}

// countWaiting counts the messages at or after offset end that were stored before the given time, and estimates when
// the first of them was stored.
func (h *history) countWaiting(ref trail.QueueRef, end, before int64) (first, count int64) {
	for _, a := range h.arrived[ref] {
		if a.To <= end || a.AtMicros >= before {
			continue
		}
		if first == 0 {
			first = min(a.LastStore, before)
			if a.From >= end {
				first = min(max(a.AtMicros, h.snap.FromMicros), before)
			}
		}
		if a.LastStore < before {
			count = a.To - end
		}
	}
	return first, count
}

func (q *QueueOwners) gaps() (micros int64) {
	for _, s := range q.Spans {
		if s.Client == "" {
			micros += s.ToMicros - s.FromMicros
		}
	}
	return micros
}

// summarize describes the recorded history in one sentence. It names no cause, and makes no claim if the trail has a
// gap in the range.
func (h *history) summarize(queues []QueueOwners) Sentence {
	gaps, longest, changes := 0, int64(0), 0
	for i := range queues {
		changes += queues[i].Changes
		if n := queues[i].gaps(); n > 0 {
			gaps, longest = gaps+1, max(longest, n)
		}
	}
	pairs := []any{"gaps", gaps, "time", longest, "queues", len(queues), "changes", changes}
	switch {
	case len(h.snap.Work.Holes) > 0 || h.snap.Gap != nil:
		return newSentence("owners-incomplete")
	case gaps > 0:
		return newSentence("owners-gaps", pairs...)
	case len(queues) == 0:
		return newSentence("owners-none")
	case changes > 0:
		return newSentence("owners-changed", pairs...)
	case h.snap.Work.SliceMicros > 0:
		return newSentence("owners-sampled")
	}
	return newSentence("owners-steady", pairs...)
}

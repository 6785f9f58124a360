package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Owners is who had which queue when, as far as deliveries tell. A queue from which nothing is taken has no owner that
// is known.
type Owners struct {
	Answer  Sentence      `json:"answer"`
	Queues  []QueueOwners `json:"queues"`  // at most OwnedMax, those that tell most first
	Omitted int           `json:"omitted"` // queues
}

// QueueOwners is one queue's history.
type QueueOwners struct {
	Queue   trail.QueueRef `json:"queue"`
	Lag     int64          `json:"lagMessages"` // now
	Changes int            `json:"changes"`     // of the owner
	Spans   []Span         `json:"spans"`
}

// Span is a time with one owner, or one in which messages waited and nobody took any.
type Span struct {
	Client     string `json:"client"` // "": nobody
	FromMicros int64  `json:"fromMicros"`
	ToMicros   int64  `json:"toMicros"`
	Waiting    int64  `json:"waiting"` // messages, where nobody took any
}

const (
	// OwnedMax bounds the queues that are shown.
	OwnedMax = 64
	spansMax = 200        // of a queue, the newest
	gapMin   = 2 * second // as a rebalance takes
)

// OwnersOf follows the owners of each queue.
func OwnersOf(l *Look) Owners {
	out := Owners{}
	if l.NoTrail != "" {
		out.Answer = l.noTrail("owners")
		return out
	}
	if l.shared() || l.Group.Model == broadcasting {
		out.Answer = say("owners-shared")
		return out
	}
	h := history{l: l, left: map[string][]int64{}, arrived: map[trail.QueueRef][]trail.ArrivedStep{},
		owners: l.owners(), online: l.online()}
	for i := range l.Work.Changes {
		if c := &l.Work.Changes[i]; c.Code() == trail.ConsumerLeft {
			h.left[c.Client] = append(h.left[c.Client], c.AtMicros)
		}
	}
	for _, a := range l.Work.Arrived {
		h.arrived[a.QueueRef] = append(h.arrived[a.QueueRef], a)
	}
	pops := map[string]bool{} // those who did before the group pulled owned nothing
	for i := range l.Work.Members {
		pops[l.Work.Members[i].Client] = l.Work.Members[i].Protocol == byGRPC
	}
	owned := slices.DeleteFunc(slices.Clone(l.Work.Taken),
		func(t trail.TakenStep) bool { return t.Client == "" || pops[t.Client] })
	for _, taken := range byQueue(owned) {
		if !isRetry(taken[0].Topic) {
			out.Queues = append(out.Queues, h.queue(taken))
		}
	}
	for i := range l.Group.Queues {
		h.untouched(&out, &l.Group.Queues[i])
	}
	out.Answer = h.answer(out.Queues)
	slices.SortStableFunc(out.Queues, func(a, b QueueOwners) int {
		return cmp.Or(cmp.Compare(b.gaps(), a.gaps()), cmp.Compare(b.Changes, a.Changes), cmp.Compare(b.Lag, a.Lag),
			compareRefs(a.Queue, b.Queue))
	})
	if len(out.Queues) > OwnedMax {
		out.Omitted = len(out.Queues) - OwnedMax
		out.Queues = out.Queues[:OwnedMax]
	}
	slices.SortFunc(out.Queues, func(a, b QueueOwners) int { return compareRefs(a.Queue, b.Queue) })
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
	l       *Look
	left    map[string][]int64 // when members left, µs
	arrived map[trail.QueueRef][]trail.ArrivedStep
	owners  map[trail.QueueRef]string // now
	online  []string
}

func (h *history) queue(taken []trail.TakenStep) QueueOwners {
	out := QueueOwners{Queue: taken[0].QueueRef}
	for i := range h.l.Group.Queues {
		if q := &h.l.Group.Queues[i]; refOf(q) == out.Queue {
			out.Lag = q.Lag
		}
	}
	last, end := Span{}, int64(0) // end: one behind the highest offset that was taken
	for _, t := range taken {
		if t.Client != last.Client || h.leftWithin(last.Client, last.ToMicros, t.FirstMicros) > 0 {
			if last.Client != "" {
				out.Changes++
				out.close(h, last, end, t.FirstMicros)
			}
			last = Span{Client: t.Client, FromMicros: t.FirstMicros}
		}
		last.ToMicros, end = max(last.ToMicros, t.LastMicros), max(end, t.To)
	}
	out.last(h, last, end)
	out.Spans = out.Spans[max(0, len(out.Spans)-spansMax):]
	return out
}

// close ends a span, and tells of messages that waited until somebody took again.
func (q *QueueOwners) close(h *history, last Span, end, next int64) {
	q.Spans = append(q.Spans, last)
	if first, waiting := h.waiting(q.Queue, end, next); waiting > 0 {
		from := max(first, last.ToMicros)
		if next-from >= gapMin {
			q.Spans = append(q.Spans, Span{FromMicros: from, ToMicros: next, Waiting: waiting})
		}
	}
}

// last ends the newest span: it goes on while its owner is here.
func (q *QueueOwners) last(h *history, last Span, end int64) {
	left := h.leftWithin(last.Client, last.ToMicros, h.l.ToMicros)
	_, here := slices.BinarySearch(h.online, last.Client)
	switch {
	case h.l.Current() && h.owners[q.Queue] == last.Client, left == 0 && here && h.owners[q.Queue] == "":
		last.ToMicros = h.l.ToMicros
		q.Spans = append(q.Spans, last)
	case left > 0 || !here:
		q.close(h, last, end, h.l.ToMicros)
	default: // another one has it now, and has taken nothing yet
		q.Spans = append(q.Spans, last)
	}
}

// untouched adds a queue from which nobody took anything though messages waited.
func (h *history) untouched(out *Owners, q *inspect.GroupQueue) {
	ref := refOf(q)
	known := slices.ContainsFunc(out.Queues, func(o QueueOwners) bool { return o.Queue == ref })
	if known || isRetry(q.Topic) || !wanted(&h.l.Group, q.Topic) {
		return
	}
	one := QueueOwners{Queue: ref, Lag: q.Lag}
	owner := h.owners[ref]
	if owner != "" && h.l.Current() {
		one.Spans = []Span{{Client: owner, FromMicros: max(h.l.FromMicros, h.connected(owner)),
			ToMicros: h.l.ToMicros}}
	}
	if owner == "" && q.Lag > 0 && h.l.Current() {
		since, _ := h.waiting(ref, q.Max-q.Lag, h.l.ToMicros) // 0: from before the span on
		since = max(since, h.l.FromMicros)
		if h.l.ToMicros-since > joinMillis*1000 {
			one.Spans = []Span{{FromMicros: since, ToMicros: h.l.ToMicros, Waiting: q.Lag}}
		}
	}
	out.Queues = append(out.Queues, one)
}

func (h *history) connected(client string) int64 {
	for i := range h.l.Group.Members {
		if m := &h.l.Group.Members[i]; m.ClientID == client {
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

// waiting counts the messages from an offset on that were stored before a time, and says when the first one was, at
// the latest.
func (h *history) waiting(ref trail.QueueRef, end, before int64) (first, count int64) {
	for _, a := range h.arrived[ref] {
		if a.To <= end || a.AtMicros >= before {
			continue
		}
		if first == 0 {
			first = min(a.LastStore, before)
			if a.From >= end {
				first = min(max(a.AtMicros, h.l.FromMicros), before)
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

// answer summarizes the recorded history. It names no cause, and makes no claim if the trail has a gap in the range.
func (h *history) answer(queues []QueueOwners) Sentence {
	gaps, longest, changes := 0, int64(0), 0
	for i := range queues {
		changes += queues[i].Changes
		if n := queues[i].gaps(); n > 0 {
			gaps, longest = gaps+1, max(longest, n)
		}
	}
	pairs := []any{"gaps", gaps, "time", longest, "queues", len(queues), "changes", changes}
	switch {
	case len(h.l.Work.Holes) > 0:
		return say("owners-incomplete")
	case gaps > 0:
		return say("owners-gaps", pairs...)
	case len(queues) == 0:
		return say("owners-none")
	case changes > 0:
		return say("owners-changed", pairs...)
	}
	return say("owners-steady", pairs...)
}

package reconcile

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// walkSpans limits the ranges of offsets in one query of a walk.
const walkSpans = 100

// A Walk visits chosen offsets of one topic and broker group, with their fates at a past moment. It reads and judges
// records like a Reconciliation, but it does not follow a message to its retries, and it leaves gaps to the caller.
type Walk struct {
	Source trail.History
	Group  inspect.Group
	Broker string
	Period trail.LedgerQuery // from the creation of the topic, or 0, until the moment that the fates describe
	Queues map[int32]*Choice
}

// A Choice holds the offsets to visit in one queue.
type Choice struct {
	Offsets trail.Offsets
	Tallies []trail.Tally // oldest first; offsets before the first one are searched in the whole period
	Reached int64         // the offset after the highest that the group had read by the end of the period
}

// A Run is a range of adjacent messages with the same records. It is valid only during the call that receives it.
type Run struct {
	trail.Span
	fate.Fate
	Events []fate.Event // oldest first, without duplicates
}

// Size returns the number of chosen offsets.
func (w *Walk) Size() (n int64) {
	for _, c := range w.Queues {
		for _, r := range c.Offsets {
			n += r.To - r.From
		}
	}
	return n
}

// Runs visits the chosen offsets, and possibly some between them, without reading any message. Each run is part of a
// tally. Routine messages are judged from totals, so the time of an event is exact only to its cell. Runs leaves out the
// messages whose fates depend on their tags, and those of tallies that are not Whole.
func (w *Walk) Runs(ctx context.Context, visit func(*Run, *trail.Tally)) error {
	var m mark
	return w.eachChunk(ctx, math.MaxInt32, map[int32][]*chain{}, func(k *chunk) error {
		for _, s := range k.spans {
			e, tallies := k.records[s.QueueID], w.Queues[s.QueueID].Tallies
			for i := range tallies {
				t := &tallies[i]
				for end := min(s.To, t.To); t.Whole && max(s.From, t.From) < end; {
					part := s
					m.stored, part.From = t.FirstMicros, max(s.From, t.From)
					part.To = min(end, e.fill(&m, part.From))
					if !slices.ContainsFunc(e.deliveries.open, func(r *record) bool { return r.filtered != nil }) {
						visit(w.judge(part, e, &m), t)
					}
					s.From = part.To
				}
			}
		}
		return nil
	})
}

// Messages visits each chosen message that the trail has, as a run of one with exact times. It calls identify before
// each query, and reads IDs and keys only if that returns true.
func (w *Walk) Messages(ctx context.Context, identify func() bool, visit func(*Run, *trail.Message) error) error {
	var m mark
	var run *Run
	var judged []fate.Event // the records of run, as fill returned them
	return w.eachChunk(ctx, messagesAtOnce, nil, func(k *chunk) error {
		for _, spans := range chunksOf(k.spans, trail.HistoryRows) {
			err := w.Source.AtOffsets(ctx, w.storedAround(spans), spans, identify(), func(found *trail.Message) error {
				id, offset := found.QueueID, found.QueueOffset
				if !w.Queues[id].Offsets.Has(offset) {
					return nil
				}
				m.stored, m.tag = found.AppendedMicros, found.Tag
				k.records[id].fill(&m, offset)
				s := trail.Span{Broker: w.Broker, QueueID: id, Range: trail.Range{From: offset, To: offset + 1}}
				// Adjacent messages usually have the same records, and judging costs more than reading them.
				if run == nil || run.QueueID != id || run.To != offset || !slices.Equal(m.events, judged) {
					judged = append(judged[:0], m.events...)
					run = w.judge(s, k.records[id], &mark{m.stored, m.tag, slices.Clone(m.events)})
				}
				run.Span = s
				return visit(run, found)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// judge returns the run of s, whose records are in m. The group's current offsets say nothing about a past moment, so
// only the records decide.
func (w *Walk) judge(s trail.Span, e *records, m *mark) *Run {
	q := fate.Queue{Reader: *e.reader, Now: fate.Present, End: math.MaxInt64, Committed: -1, Online: true,
		Next: w.Queues[s.QueueID].Reached}
	f := fate.Of(&fate.Copy{Offset: s.From, Tag: m.tag, Events: m.events}, &q) // sorts m.events
	return &Run{s, f, slices.Compact(m.events)}
}

// eachChunk reads the records of the chosen offsets, for at most limit messages at a time. chains is as in
// Reconciliation.eachChunk.
func (w *Walk) eachChunk(ctx context.Context, limit int64, chains map[int32][]*chain, use func(*chunk) error) error {
	r := &Reconciliation{source: w.Source, query: Query{Group: w.Group}, period: w.Period, asOf: w.Period.ToMicros,
		queues: map[queueKey]*queue{}, gaps: map[string]*gaps{w.Broker: {}}}
	r.chunkLimit.Store(limit)
	for _, part := range chunksOf(w.spans(), limit) {
		for spans := range slices.Chunk(part, walkSpans) {
			if err := r.eachChunk(ctx, r.untilNow(w.Period.Topic, w.recordsSince(spans)), spans, chains, use); err != nil {
				return err
			}
		}
	}
	return nil
}

// spans returns ordered spans that include the chosen offsets.
func (w *Walk) spans() (all []trail.Span) {
	for _, id := range slices.Sorted(maps.Keys(w.Queues)) {
		for _, offsets := range w.Queues[id].Offsets {
			all = appendNear(all, trail.Span{Broker: w.Broker, QueueID: id, Range: offsets})
		}
	}
	return all
}

// recordsSince returns the time of the earliest record that can apply to the messages of spans.
func (w *Walk) recordsSince(spans []trail.Span) int64 {
	return max(w.storedAround(spans).FromMicros-clockSlack, 0) / trail.CellMicros * trail.CellMicros
}

// storedAround narrows the period to the time in which the messages of spans were stored.
func (w *Walk) storedAround(spans []trail.Span) trail.LedgerQuery {
	q := w.Period
	q.FromMicros, q.ToMicros = q.ToMicros, 0
	for _, s := range spans {
		tallies := w.Queues[s.QueueID].Tallies
		if len(tallies) == 0 || s.From < tallies[0].From {
			return w.Period
		}
		for i := range tallies {
			if t := &tallies[i]; t.From < s.To && s.From < t.To {
				q.FromMicros, q.ToMicros = min(q.FromMicros, t.FirstMicros), max(q.ToMicros, t.LastMicros+1)
			}
		}
	}
	return q
}

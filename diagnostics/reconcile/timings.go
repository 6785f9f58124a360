package reconcile

import (
	"context"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A Timing says when a group was first done with a message.
type Timing struct {
	Position
	Tag          string
	StoredMicros int64
	// ConsumedMicros is when the group first consumed the message or one of its copies, and SkippedMicros when it was moved past the
	// message on purpose. Each is fate.Never if that had not happened.
	ConsumedMicros, SkippedMicros int64
}

// timedScale divides the size of the slices whose timings are read. Totals have no exact times, so every record is read.
const timedScale = 0.125

// Timings reads when a group consumed the messages of a period, from the records up to a moment.
type Timings struct{ r *Reconciliation }

// OpenTimings finds the messages that the trail has for a period. It does not use q.Log or the group's offsets.
func OpenTimings(ctx context.Context, source trail.Ledger, q Query, untilMicros int64) (Timings, error) {
	q.Log = func(string, int64, int64) ([]inspect.QueueSpan, error) { return nil, nil }
	r, err := begin(ctx, source, q, tallyStep(0))
	if err != nil {
		return Timings{}, err
	}
	r.asOf = min(r.asOf, untilMicros+clockSlack)
	r.filtersOrPops = true
	return Timings{r}, nil
}

// Coverage returns the state of the evidence since the start of the period.
func (t Timings) Coverage() trail.Coverage { return t.r.coverage }

// HasLiteTopics reports whether any of the messages is in a lite topic.
func (t Timings) HasLiteTopics() bool {
	return slices.ContainsFunc(t.r.spans, func(s trail.Span) bool { return message.IsLite(s.QueueID) })
}

// Each visits the messages, one at a time and in no particular order. A Timing is valid only during the call.
func (t Timings) Each(ctx context.Context, visit func(*Timing)) error {
	r := t.r
	if len(r.spans) == 0 {
		return nil
	}
	if err := r.indexCopies(ctx); err != nil {
		return err
	}
	var mu sync.Mutex
	whole := func(s trail.Span) trail.Span { return s }
	return r.eachSlice(ctx, r.spans, 0, timedScale, whole, func(ctx context.Context, s *slice) error {
		around := s.window // store times can step back, so the spans may have messages from just outside the window
		around.FromMicros = max(around.FromMicros-clockSlack, r.period.FromMicros)
		around.ToMicros = min(around.ToMicros+clockSlack, r.period.ToMicros)
		chains, err := r.chainsOf(ctx, around, s.origins, nil)
		if err != nil {
			return err
		}
		return r.eachChunk(ctx, r.untilNow(r.period.Topic, s.window.FromMicros-clockSlack), s.spans, nil, func(k *chunk) error {
			for _, spans := range chunksOf(k.spans, messagesAtOnce) {
				found, err := r.readMessages(ctx, around, spans)
				if err != nil {
					return err
				}
				mu.Lock()
				for _, span := range spans {
					r.timeSpan(span, found[span.QueueID], k.records[span.QueueID], chains[span.QueueID], visit)
				}
				mu.Unlock()
			}
			return nil
		})
	})
}

// timeSpan visits the messages of one span. chains must be ordered by offset.
func (r *Reconciliation) timeSpan(span trail.Span, messages []listed, records *records, chains []*chain, visit func(*Timing)) {
	q := r.queue(span.Broker, r.period.Topic, span.QueueID)
	t := Timing{Position: Position{Broker: span.Broker, QueueID: span.QueueID}}
	var m mark
	var judged []fate.Event // the records from which t has its times, if the next message can reuse those
	for i, found := range messages {
		if found.stored == 0 {
			continue
		}
		t.Offset, t.StoredMicros, t.Tag = span.From+int64(i), found.stored, found.tag
		m.stored, m.tag = found.stored, found.tag
		records.fill(&m, t.Offset)
		for len(chains) > 0 && chains[0].original.QueueOffset < t.Offset {
			chains = chains[1:]
		}
		hasCopies := len(chains) > 0 && chains[0].original.QueueOffset == t.Offset
		// Adjacent messages usually have the same records, and judging costs more than reading them.
		dependsOnlyOnRecords := !hasCopies && len(q.journal)+len(q.unread) == 0
		if !dependsOnlyOnRecords || len(judged) == 0 || !slices.Equal(m.events, judged) {
			judged = append(judged[:0], m.events...)
			t.ConsumedMicros = q.consumedAt(t.Offset, &m)
			t.SkippedMicros = q.copyOf(t.Offset, &m).SkippedAt()
		}
		if hasCopies {
			t.ConsumedMicros = chains[0].consumedAt(t.ConsumedMicros)
			judged = judged[:0]
		}
		visit(&t)
	}
}

// consumedAt returns when the group first consumed a stored copy, or fate.Never.
func (q *queue) consumedAt(offset int64, m *mark) int64 {
	c := q.copyOf(offset, m)
	c.UnreadAt = q.deletedUnread(offset, m) // the log was not asked for the start of the queue
	h := c.History()
	// An alert must not fire merely because a journal is incomplete, so assume that it has lost the delivery.
	if h.Committed.Kind != 0 && q.journal.between(m.stored-clockSlack, h.Committed.At+clockSlack) != nil {
		c.Events = append(slices.Clip(c.Events), fate.Event{Kind: fate.Received})
		h = c.History()
	}
	return h.ConsumedAt()
}

// consumedAt returns when the group first consumed any copy of a message, given that time for the original's own records.
func (c *chain) consumedAt(ofOriginal int64) int64 {
	first := fate.Never
	add := func(l *trail.Link, at int64) {
		if at < first && !c.wasReplaced(l, at) {
			first = at
		}
	}
	add(&c.original, ofOriginal)
	for _, d := range c.copies {
		add(&d.Link, d.queue.consumedAt(d.QueueOffset, &d.mark))
	}
	return first
}

// wasReplaced reports whether a later attempt or a dead letter had taken a copy's place by the time of a settlement, which is rounded
// down to milliseconds. A client that stores such a copy itself then commits past the message, and no settlement shows the failure.
func (c *chain) wasReplaced(l *trail.Link, at int64) bool {
	return slices.ContainsFunc(c.copies, func(d *stored) bool {
		isLater := d.dead() || d.ReconsumeTimes > l.ReconsumeTimes
		return isLater && sameRun(&d.Link, l) && d.AppendedMicros/1000*1000 <= at
	})
}

package clickhouse

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A replay can select the copies that a group acknowledged in a time range. Unlike fate.Of, that does not require a delivery to the
// committing client: a replay must not leave out a message that a bad consumer committed, even if the journal has lost its delivery.

// maxOpenRange limits a range with an unknown start. It exceeds the number of messages in any selection.
const maxOpenRange = 1_000_000

// selectAcknowledged is like pageOfCopies for the copies that the selected consumers acknowledged in the time range.
func (s searches) selectAcknowledged(ctx context.Context, sel *trail.Selection, copies scan, after *trail.Message) ([]trail.Message, error) {
	acknowledged, err := s.acknowledgedOffsets(ctx, sel)
	if err != nil || len(acknowledged) == 0 {
		return []trail.Message{}, err
	}
	// An ordered consumer stores the dead letter itself just before it commits, which leaves no settlement about the failure.
	died, err := s.withIDOf(ctx, messageRows.between(sel.Query.FromMicros-minuteMicros, sel.Query.ToMicros,
		col.Topic.Is(trail.DeadPrefix+sel.Group), col.OriginTopic.In(sel.Topics...)))
	if err != nil {
		return nil, err
	}
	// A query could not list all ranges, so it selects the span of each queue.
	var spans []trail.Chosen
	for queue, offsets := range acknowledged {
		spans = append(spans, trail.Chosen{QueueRef: queue, Offsets: trail.Offsets{hull(offsets[0], offsets[len(offsets)-1])}})
	}
	copies = copies.and(touching(messageRows, spans, col.QueueOffset, col.QueueOffset), col.Appended.Before(sel.Query.ToMicros),
		expr.Or(col.OriginTopic.IsNot(""), expr.Not(died)))
	selected := []trail.Message{}
	for len(selected) < trail.HistoryRows {
		page, err := s.pageOfCopies(ctx, copies, after)
		if err != nil {
			return nil, err
		}
		for _, m := range page {
			if acknowledged[trail.QueueRef{Broker: m.Broker, Topic: m.Topic, QueueID: m.QueueID}].Has(m.QueueOffset) {
				selected = append(selected, m)
			}
		}
		if len(page) < trail.HistoryRows {
			break
		}
		after = &page[len(page)-1]
	}
	return selected[:min(len(selected), trail.HistoryRows)], nil
}

// acknowledgedOffsets returns the offsets that the selected consumers acknowledged in the time range. A commit also passes the
// messages that were sent back, and those are left out.
func (s searches) acknowledgedOffsets(ctx context.Context, sel *trail.Selection) (queueOffsets, error) {
	passed, err := s.passedOffsets(ctx, sel)
	if err != nil || len(passed) == 0 {
		return nil, err
	}
	failed, err := s.sentBackOffsets(ctx, settlementRows.between(0, sel.Query.ToMicros, rangesOfGroup(sel.Group, sel.Topics)))
	acknowledged := queueOffsets{}
	for queue, ranges := range passed {
		for _, r := range ranges {
			_, out := failed[queue].Split(r.From, r.To)
			acknowledged.add(queue, out...)
		}
	}
	return acknowledged, err
}

// passedOffsets returns the offsets of the selected consumers' acknowledgments in the time range.
func (s searches) passedOffsets(ctx context.Context, sel *trail.Selection) (queueOffsets, error) {
	from, to, ofGroup := sel.Query.FromMicros, sel.Query.ToMicros, rangesOfGroup(sel.Group, sel.Topics)
	acks := settlementRows.between(from, to, ofGroup, outcomeIn(fate.Acknowledged))
	if len(sel.Consumers) > 0 {
		acks = acks.and(emptyOrIn(col.Client, sel.Consumers))
	}
	theirs, anonymous := queueOffsets{}, queueOffsets{}
	add := func(c *trail.Settlement) {
		offsets := theirs
		if len(sel.Consumers) > 0 && !slices.Contains(sel.Consumers, c.Client) {
			offsets = anonymous
		}
		offsets.add(queueOfSettlement(c), trail.Range{From: c.From, To: c.To})
	}
	var c trail.Settlement
	var open []trail.Settlement
	err := s.each(ctx, acks.first(0, ascending(col.FromOffset)).streamed(), func() { // adding in order is cheap
		if c.From < 0 {
			open = append(open, c)
		} else {
			add(&c)
		}
	}, settlementFields(&c)...)
	if err == nil && len(open) > 0 {
		err = s.closeRanges(ctx, settlementRows.between(0, to, ofGroup), open)
	}
	for i := range open {
		add(&open[i])
	}
	if err != nil || len(anonymous) == 0 {
		return theirs, err
	}
	// If a settlement does not name its consumer, the consumer that received the message has made it.
	received, err := s.offsetsIn(ctx, deliveryRows.between(from-time.Hour.Microseconds(), to, ofGroup, col.Client.In(sel.Consumers...)))
	for queue, ranges := range anonymous {
		for _, r := range ranges {
			in, _ := received[queue].Split(r.From, r.To)
			theirs.add(queue, in...)
		}
	}
	return theirs, err
}

func queueOfSettlement(c *trail.Settlement) trail.QueueRef {
	return trail.QueueRef{Broker: c.Broker, Topic: c.Topic, QueueID: c.QueueID}
}

// closeRanges sets the starts of some commits. After a leader change, that of a queue's first commit may be unknown. It is then where
// the previous settlement of that queue ended. If the trail has none, it is older than the queue's messages in the trail.
func (s searches) closeRanges(ctx context.Context, settlements scan, open []trail.Settlement) error {
	byQueue := map[trail.QueueRef][]int{}
	previous := make([]int64, len(open)) // the position of the latest settlement that was found before each
	var keys []readerKey
	for i := range open {
		c := &open[i]
		queue := queueOfSettlement(c)
		byQueue[queue] = append(byQueue[queue], i)
		keys = append(keys, readerKey{queue, c.Group})
		c.From, previous[i] = max(c.To-maxOpenRange, 0), -1
	}
	var queue trail.QueueRef
	var end, position int64
	moves := settlements.and(ofReaders(settlementRows, keys), outcomeIn(fate.Acknowledged, fate.Began, fate.Reset, fate.Rewound))
	return s.each(ctx, moves.streamed(), func() {
		for _, i := range byQueue[queue] {
			if c := &open[i]; previous[i] < position && position < c.Position {
				c.From, previous[i] = max(end, c.To-maxOpenRange, 0), position
			}
		}
	}, append(queueFields(&queue), col.ToOffset.To(&end), col.Position.To(&position))...)
}

// sentBackOffsets returns the offsets that a group has sent back, unless its last rewind went back to them.
func (s searches) sentBackOffsets(ctx context.Context, settlements scan) (queueOffsets, error) {
	type rewind struct{ to, position int64 }
	var queue trail.QueueRef
	var r trail.Range
	var position int64
	fields := append(queueFields(&queue), col.FromOffset.To(&r.From), col.ToOffset.To(&r.To), col.Position.To(&position))
	rewinds := map[trail.QueueRef]rewind{}
	err := s.each(ctx, settlements.and(outcomeIn(fate.Rewound)).streamed(), func() {
		if position >= rewinds[queue].position {
			rewinds[queue] = rewind{r.To, position}
		}
	}, fields...)
	if err != nil {
		return nil, err
	}
	failed := queueOffsets{}
	sentBack := settlements.and(outcomeIn(fate.SentBack), hasKnownStart).first(0, ascending(col.FromOffset))
	return failed, s.each(ctx, sentBack.streamed(), func() {
		if last, hasRewound := rewinds[queue]; !hasRewound || position > last.position || r.From < last.to {
			failed.add(queue, r)
		}
	}, fields...)
}

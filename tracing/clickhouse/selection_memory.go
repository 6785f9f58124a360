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

// acknowledgedInGo is acknowledgedBy for a store in memory.
func (s *Reader) acknowledgedInGo(ctx context.Context, sel *trail.Selection) (expr.Bool, error) {
	from, to, ofGroup := sel.Query.FromMicros, sel.Query.ToMicros, rangesOfGroup(sel.Group, sel.Topics)
	named, unnamed := queueOffsets{}, queueOffsets{} // acknowledged by a selected consumer, and by an unknown one
	failed := queueOffsets{}
	queues := map[trail.QueueRef]*settledQueue{}
	var c trail.Settlement
	err := s.each(ctx, settlementRows.between(0, to, ofGroup).first(0, ascending(col.Position)), func() {
		ref := trail.QueueRef{Broker: c.Broker, Topic: c.Topic, QueueID: c.QueueID}
		if queues[ref] == nil {
			queues[ref] = &settledQueue{}
		}
		acknowledged := queues[ref].add(&c)
		switch {
		case c.AtMicros < from:
		case len(sel.Consumers) == 0 || slices.Contains(sel.Consumers, c.Client):
			named.add(ref, acknowledged.From, acknowledged.To)
		case c.Client == "":
			unnamed.add(ref, acknowledged.From, acknowledged.To)
		}
	}, settlementFields(&c)...)
	if err != nil {
		return expr.False, err
	}
	for ref, queue := range queues {
		for _, r := range queue.failed() {
			failed.add(ref, r.From, r.To)
		}
	}
	received, err := s.offsetsIn(ctx, deliveryRows.between(from-time.Hour.Microseconds(), to, ofGroup, col.Client.In(sel.Consumers...)))
	if err != nil {
		return expr.False, err
	}
	died, err := s.withIDOf(ctx, deadLettersAround(sel))
	acknowledged := expr.Or(named.hasMessage(), expr.And(unnamed.hasMessage(), received.hasMessage()))
	return expr.And(acknowledged, col.Appended.Before(to), expr.Not(failed.hasMessage()), expr.Or(col.OriginTopic.IsNot(""), expr.Not(died))), err
}

// A settledQueue follows a group's settlements in one queue, in the order of the log.
type settledQueue struct {
	end      int64 // where the last move of the offset ended
	sentBack []trail.Range
	// The last rewind came after the first beforeRewind of those, and went back to rewoundTo.
	beforeRewind int
	rewoundTo    int64
}

// add returns the offsets that a settlement acknowledges, as in acknowledgedRanges.
func (q *settledQueue) add(c *trail.Settlement) (acknowledged trail.Range) {
	switch fate.KindOf(c.Outcome) {
	case fate.Acknowledged:
		acknowledged = trail.Range{From: c.From, To: c.To}
		if c.From < 0 {
			acknowledged.From = max(q.end, c.To-maxOpenRange, 0)
		}
		q.end = c.To
	case fate.Rewound:
		q.beforeRewind, q.rewoundTo, q.end = len(q.sentBack), c.To, c.To
	case fate.Began, fate.Reset:
		q.end = c.To
	case fate.SentBack:
		if c.From >= 0 {
			q.sentBack = append(q.sentBack, trail.Range{From: c.From, To: c.To})
		}
	}
	return acknowledged
}

// failed returns the ranges of failedRanges.
func (q *settledQueue) failed() (all []trail.Range) {
	for i, r := range q.sentBack {
		if i >= q.beforeRewind || r.From < q.rewoundTo {
			all = append(all, r)
		}
	}
	return all
}

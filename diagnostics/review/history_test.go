package review

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const (
	second = int64(1_000_000)
	minute = 60 * second
	epoch  = 1_800_000_000 * second
)

// history is a trail in memory, with one queue of one topic.
type history struct {
	trail.Ledger // only the methods that a walk uses are implemented
	messages     []trail.Message
	deliveries   []trail.StoredDelivery
	settlements  []trail.Settlement
	events       []trail.Event
	failures     []trail.Copies
	repeats      []trail.Copies
	gaps         []trail.Gap
	leaders      []trail.Leadership
	born         int64
	lookupErr    error
	read         int // messages that were read by offset
	records      int // deliveries and settlements that were read individually
	merges       bool
	twin         bool // the topic has a second queue, with the same rows
	periods      int
	batches      int
}

func (h *history) store(at int64, tag string) (offset int64) {
	offset = int64(len(h.messages))
	h.messages = append(h.messages, trail.Message{Broker: "broker-a", Topic: "orders", QueueOffset: offset, Tag: tag,
		ID: fmt.Sprint("ID", offset), Keys: []string{fmt.Sprint("order-", offset)}, AppendedMicros: at, BodyBytes: 100})
	return offset
}

func (h *history) deliver(at int64, group, client string, from, to int64) *trail.StoredDelivery {
	again := from
	for i := range h.deliveries {
		if d := &h.deliveries[len(h.deliveries)-1-i]; d.Group == group {
			again = min(max(d.To, from), to)
			break
		}
	}
	h.deliveries = append(h.deliveries, trail.StoredDelivery{AgainTo: again, Delivery: trail.Delivery{
		Broker: "broker-a", Topic: "orders", From: from, To: to, Group: group, Client: client, Addr: "10.0.0.1:1",
		Protocol: "remoting", SentMicros: at, Messages: uint32(to - from), Subscription: "*"}})
	return &h.deliveries[len(h.deliveries)-1]
}

func (h *history) settle(at int64, group, outcome string, from, to int64) {
	h.settlements = append(h.settlements, trail.Settlement{Broker: "broker-a", Topic: "orders", From: from, To: to,
		Group: group, Outcome: outcome, AtMicros: at})
}

func (h *history) Past(_ context.Context, from, to int64) (trail.Past, error) {
	return trail.Past{Coverage: trail.Coverage{FromMicros: from, ToMicros: to, Gaps: h.gaps},
		Leaders: map[string][]trail.Leadership{"broker-a": h.leaders}, BornMicros: h.born}, nil
}

func within(at, from, to int64) bool { return at >= from && at < to }

var (
	acknowledged = fate.Acknowledged.Outcome()
	reset        = fate.Reset.Outcome()
	rewound      = fate.Rewound.Outcome()
)

// queues returns the IDs of the topic's queues.
func (h *history) queues() []int32 {
	if h.twin {
		return []int32{0, 1}
	}
	return []int32{0}
}

// Period visits settlements in reverse, because their order is undefined.
func (h *history) Period(_ context.Context, q trail.HistoryQuery, visit trail.PeriodVisitor) (rows int64, err error) {
	h.periods++
	for _, e := range h.events {
		if within(e.AtMicros, q.FromMicros, q.ToMicros) {
			visit.Event(&e)
		}
	}
	var tallies []trail.Tally
	for _, m := range h.messages {
		at, n := m.AppendedMicros, len(tallies)
		if m.Topic != "orders" || !within(at, q.FromMicros, q.ToMicros) {
			continue
		}
		if n == 0 || floor(tallies[n-1].FirstMicros) != floor(at) {
			tallies, n = append(tallies, trail.Tally{QueueRef: trail.QueueRef{Broker: m.Broker, Topic: m.Topic},
				Range: trail.Range{From: m.QueueOffset}, Whole: true, FirstMicros: at}), n+1
		}
		t := &tallies[n-1]
		t.To, t.Messages, t.LastMicros = m.QueueOffset+1, t.Messages+1, at
	}
	deliveries := slices.Clone(h.deliveries)
	slices.SortStableFunc(deliveries, func(a, b trail.StoredDelivery) int { return cmp.Compare(a.SentMicros, b.SentMicros) })
	for _, id := range h.queues() {
		for _, t := range tallies {
			t.QueueID, rows = id, rows+1
			visit.Tally(&t)
		}
		for _, d := range deliveries {
			if d.QueueID = id; within(d.SentMicros, q.FromMicros, q.ToMicros) {
				rows++
				visit.Delivery(&d)
			}
		}
		for _, s := range slices.Backward(h.settlements) {
			if s.QueueID = id; !within(s.AtMicros, q.FromMicros, q.ToMicros) {
				continue
			}
			if rows++; h.merges { // blur the settlement as much as merging a cell can
				if s.AtMicros = floor(s.AtMicros) + step - 1; s.Outcome == "sent-back" {
					s.To += 100
				}
			}
			visit.Settlement(&s)
		}
	}
	return rows, nil
}

func (h *history) AtOffsets(_ context.Context, q trail.LedgerQuery, spans []trail.Span, _ bool, visit func(*trail.Message) error) error {
	var queues [2]trail.Offsets
	for _, s := range spans {
		queues[s.QueueID].Add(s.From, s.To)
	}
	err := h.lookupErr
	for id, ranges := range queues {
		for _, r := range ranges {
			for _, m := range h.messages[r.From:r.To] {
				if m.QueueID = int32(id); err == nil && m.AppendedMicros >= q.FromMicros && m.AppendedMicros < q.ToMicros {
					h.read++
					err = visit(&m)
				}
			}
		}
	}
	return err
}

func (h *history) Gather(ctx context.Context, from, to int64, chosen []trail.Chosen, visit trail.GatherVisitor) (err error) {
	h.batches++
	for _, c := range chosen {
		q := trail.LedgerQuery{Topic: c.Topic, Group: c.Group, FromMicros: from, ToMicros: to}
		var spans []trail.Span
		for _, r := range c.Offsets {
			spans = append(spans, trail.Span{Broker: c.Broker, QueueID: c.QueueID, Range: r})
		}
		err = cmp.Or(err, h.AtOffsets(ctx, q, spans, true, visit.Message),
			h.Deliveries(ctx, q, spans, func(d *trail.Delivery, _ trail.Range) error { return visit.Delivery(d) }),
			h.Settlements(ctx, q, spans, func(s *trail.Settlement, _ trail.Range) error { return visit.Settlement(s) }))
	}
	return err
}

// overlaps reports whether a range of a queue overlaps any of the spans.
func overlaps(spans []trail.Span, id int32, from, to int64) bool {
	return slices.ContainsFunc(spans, func(s trail.Span) bool { return s.QueueID == id && s.From < to && from < s.To })
}

func (h *history) Deliveries(_ context.Context, q trail.LedgerQuery, spans []trail.Span,
	visit func(*trail.Delivery, trail.Range) error) (err error) {
	for _, id := range h.queues() {
		for _, d := range h.deliveries {
			if err == nil && d.Group == q.Group && within(d.SentMicros, q.FromMicros, q.ToMicros) && overlaps(spans, id, d.From, d.To) {
				d.QueueID, h.records = id, h.records+1
				err = visit(&d.Delivery, trail.Range{From: d.From, To: d.To})
			}
		}
	}
	return err
}

func (h *history) Settlements(_ context.Context, q trail.LedgerQuery, spans []trail.Span,
	visit func(*trail.Settlement, trail.Range) error) (err error) {
	for _, id := range h.queues() {
		for _, s := range h.settlements {
			if err == nil && s.Group == q.Group && within(s.AtMicros, q.FromMicros, q.ToMicros) && overlaps(spans, id, s.From, s.To) {
				s.QueueID, h.records = id, h.records+1
				err = visit(&s, trail.Range{From: s.From, To: s.To})
			}
		}
	}
	return err
}

// Cells merges the rows of a cell if each follows the previous one, and otherwise marks the cell as not Whole.
func (h *history) Cells(_ context.Context, q trail.LedgerQuery, _ []trail.Span, _ int64, visit func(*trail.Cell) error) (err error) {
	cells := map[trail.Cell]*trail.Cell{}
	add := func(group string, c trail.Cell, at, from, to int64) {
		if c.FirstMicros = floor(at); group != q.Group || !within(at, q.FromMicros, q.ToMicros) {
			return
		}
		if cells[c] == nil {
			first := c
			first.From, first.To, first.FirstMicros, first.Whole = from, from, at, from >= 0
			cells[c] = &first
		}
		k := cells[c]
		k.Whole, k.From, k.To = k.Whole && k.To == from, min(k.From, from), max(k.To, to)
		k.FirstMicros, k.LastMicros = min(k.FirstMicros, at), max(k.LastMicros, at)
	}
	for _, d := range h.deliveries {
		add(d.Group, trail.Cell{Protocol: d.Protocol, Subscription: d.Subscription, Filtered: d.Filtered > 0}, d.SentMicros, d.From, d.To)
	}
	for _, s := range h.settlements {
		add(s.Group, trail.Cell{Outcome: s.Outcome}, s.AtMicros, s.From, s.To)
	}
	for _, id := range h.queues() {
		for _, c := range cells {
			c.QueueID = id
			err = cmp.Or(err, visit(c))
		}
	}
	return err
}

func visitAll(all []trail.Copies, visit func(*trail.Copies) error) (err error) {
	for i := 0; err == nil && i < len(all); i++ {
		err = visit(&all[i])
	}
	return err
}

func (h *history) Failures(_ context.Context, _ trail.HistoryQuery, _ int, visit func(*trail.Copies) error) error {
	return visitAll(h.failures, visit)
}

func (h *history) CountFailures(_ context.Context, _ trail.HistoryQuery, visit func(*trail.Copies) error) error {
	return visitAll(h.failures, func(c *trail.Copies) error { return visit(&trail.Copies{Message: c.Message, Count: 1}) })
}

func (h *history) Repeats(_ context.Context, _ trail.HistoryQuery, visit func(*trail.Copies) error) error {
	return visitAll(h.repeats, visit)
}

// fiveMinutes returns the query for the five minutes after epoch, a day later.
func fiveMinutes() Query {
	return Query{FromMicros: epoch, ToMicros: epoch + 5*minute, Late: DefaultLate, ReplayFor: time.Hour,
		Now:      time.UnixMicro(epoch).Add(24 * time.Hour),
		Findings: &findings.Report{Periods: []findings.Period{{ToMicros: epoch + 24*60*minute}}}}
}

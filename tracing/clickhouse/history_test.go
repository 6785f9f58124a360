package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
)

type periodRows struct {
	Events      []trail.Event
	Tallies     []trail.Tally
	Deliveries  []trail.StoredDelivery
	Settlements []trail.Settlement
}

func appendTo[T any](list *[]T) func(*T) { return func(v *T) { *list = append(*list, *v) } }

// readPeriod collects the rows of a period.
func readPeriod(ctx context.Context, s *Reader, q trail.HistoryQuery) (p periodRows, err error) {
	_, err = s.Period(ctx, q, trail.PeriodVisitor{Event: appendTo(&p.Events), Tally: appendTo(&p.Tallies),
		Delivery: appendTo(&p.Deliveries), Settlement: appendTo(&p.Settlements)})
	return p, err
}

func TestHistory(t *testing.T) {
	s, ctx := openPooled(t), t.Context()
	start := at - at%(5*second)
	first := testMessage(0)
	queue := trail.QueueRef{Broker: first.Broker, Topic: first.Topic, QueueID: first.QueueID}
	write(t, s, "history", func(b trail.Sink) {
		store := func(offset int64, id string, change func(*trail.StoredMessage)) {
			m := first
			m.ID, m.QueueOffset, m.AppendedMicros, m.BodyBytes, m.BodySum = id, offset, start+offset*second, 10, 7
			m.Position += offset
			if change != nil {
				change(&m)
			}
			b.Message(&m)
		}
		store(0, "A", nil)
		store(1, "A", nil)
		store(2, "B", nil)
		store(6, "B", func(m *trail.StoredMessage) { m.BodySum = 8 })
		store(6, "B", func(m *trail.StoredMessage) { m.BodySum = 8 }) // the same row again
		store(7, "L", func(m *trail.StoredMessage) { m.QueueID = message.LiteQueues + 9 })
		for offset, timing := range []string{trail.TimingParked, trail.TimingParked, trail.TimingRolled} {
			store(int64(10+offset), "A", func(m *trail.StoredMessage) {
				m.Topic, m.Timing, m.RealTopic, m.OriginTopic = trail.ScheduleTopic, timing, "%RETRY%billing", "orders"
			})
		}
		store(13, "A", func(m *trail.StoredMessage) { m.Topic, m.Timing = "%RETRY%billing", trail.TimingFired })
		store(14, "A", func(m *trail.StoredMessage) { m.Topic, m.OriginTopic = "%DLQ%shipping", "orders" })
		d, ack := someDelivery, someSettlement
		d.Broker, d.QueueID, d.From, d.To, d.AgainTo, d.SentMicros = queue.Broker, queue.QueueID, 100, 300, 120, start
		b.Delivery(&d) // a long range, stored as two rows
		ack.AtMicros = start + second
		b.Settlement(&ack)
		b.Event(&trail.Event{AtMicros: start, Kind: "group", Group: "billing"})
		b.Event(&trail.Event{AtMicros: start, Kind: trail.KindRefusal})
	})
	q := trail.HistoryQuery{FromMicros: start, ToMicros: start + 10*second}
	p, err := readPeriod(ctx, s, q)
	if err != nil || len(p.Tallies) != 3 || len(p.Deliveries) != 1 || len(p.Settlements) != 1 ||
		len(p.Events) != 1 {
		t.Fatalf("period %+v: %v", p, err)
	}
	want := trail.Tally{QueueRef: queue, Range: trail.Range{To: 3}, Messages: 3, Whole: true, FirstMicros: start,
		LastMicros: start + 2*second, Positions: trail.Range{From: first.Position, To: first.Position + 3}}
	if p.Tallies[0] != want || p.Tallies[1].Whole || p.Tallies[2].QueueID != message.LiteQueues || p.Deliveries[0].AgainTo != 120 {
		t.Errorf("period %+v", p)
	}
	uneven := q
	uneven.FromMicros, uneven.ToMicros = q.FromMicros-1, q.ToMicros+1 // adds the rows at the edges to the totals
	if other, err := readPeriod(ctx, s, uneven); err != nil || len(other.Deliveries) != len(p.Deliveries) || len(other.Settlements) != len(p.Settlements) {
		t.Errorf("got %+v, want %+v: %v", other, p, err)
	}
	q.Group = "shipping"
	p, err = readPeriod(ctx, s, q)
	if err != nil || len(p.Deliveries)+len(p.Settlements) != 0 {
		t.Errorf("another group's period %+v: %v", p, err)
	}

	var found []trail.Message
	spans := []trail.Span{{Broker: queue.Broker, QueueID: queue.QueueID, Range: trail.Range{From: 1, To: 2}},
		{Broker: queue.Broker, QueueID: queue.QueueID, Range: trail.Range{From: 6, To: 9}}}
	err = s.AtOffsets(ctx, trail.LedgerQuery{Topic: queue.Topic, FromMicros: q.FromMicros, ToMicros: q.ToMicros}, spans, true,
		func(m *trail.Message) error { found = append(found, *m); return nil })
	if err != nil || len(found) != 2 || found[0].ID != "A" || found[1].QueueOffset != 6 ||
		!slices.Equal(found[0].Keys, first.Keys) {
		t.Errorf("messages %+v: %v", found, err)
	}

	q = trail.HistoryQuery{FromMicros: start, ToMicros: start + 20*second}
	var failures, repeats, counts, others []trail.Copies
	into := func(list *[]trail.Copies) func(*trail.Copies) error {
		return func(c *trail.Copies) error { *list = append(*list, *c); return nil }
	}
	err = errors.Join(s.Failures(ctx, q, 1, into(&failures)), s.Repeats(ctx, q, into(&repeats)), s.CountFailures(ctx, q, into(&counts)))
	if err != nil || len(counts) != 2 || counts[0].Count != 1 || counts[1].Count != 1 {
		t.Fatalf("counts %+v: %v", counts, err)
	}
	if len(failures) != 2 || failures[0].Owner() != "billing" || failures[0].Count != 2 || !failures[1].Dead() ||
		failures[1].UserTopic() != "orders" {
		t.Errorf("failures %+v", failures)
	}
	if len(repeats) != 1 || repeats[0].ID != "A" || repeats[0].Count != 2 || repeats[0].LastMicros != start+second {
		t.Errorf("repeats %+v", repeats)
	}
	q.Group, q.Topic = "shipping", "orders"
	if err = s.Failures(ctx, q, 0, into(&others)); err != nil || len(others) != 1 {
		t.Errorf("failures of one group %+v: %v", others, err)
	}
}

func TestPeriodMergesOnlyAdjacentRanges(t *testing.T) {
	s, start := openPooled(t), at-at%trail.CellMicros
	write(t, s, "ranges", func(b trail.Sink) {
		for queue, c := range []struct {
			subscription string
			ranges       []int64
		}{
			{"*", []int64{0, 200, 200, 300, 300, 301}}, {"*", []int64{0, 10, 11, 20}}, {"*", []int64{0, 10, 5, 10, 15, 20}},
			{"a || 订单", []int64{0, 10, 10, 20}}, {"a > 1", []int64{0, 10, 10, 20}},
		} {
			for i := 0; i < len(c.ranges); i += 2 {
				d, ack := someDelivery, someSettlement
				d.QueueID, d.From, d.To, d.AgainTo, d.SentMicros = int32(queue), c.ranges[i], c.ranges[i+1], c.ranges[i], start+int64(10*queue+i)
				d.Subscription, d.Messages, d.Filtered = c.subscription, uint32(d.To-d.From), 0
				if c.subscription != "*" {
					d.Messages, d.Filtered = d.Messages-1, 1
				}
				ack.QueueID, ack.From, ack.To, ack.AtMicros = d.QueueID, d.From, d.To, d.SentMicros
				b.Delivery(&d)
				b.Settlement(&ack)
			}
		}
	})
	p, err := readPeriod(t.Context(), s, trail.HistoryQuery{FromMicros: start, ToMicros: start + trail.CellMicros})
	var delivered, settled []string
	for _, d := range p.Deliveries {
		delivered = append(delivered, fmt.Sprintf("%d:%d-%d", d.QueueID, d.From, d.To))
	}
	for _, s := range p.Settlements {
		settled = append(settled, fmt.Sprintf("%d:%d-%d", s.QueueID, s.From, s.To))
	}
	slices.Sort(settled)
	if got := fmt.Sprint(delivered, settled); err != nil || got != "[0:0-301 1:0-10 1:11-20 2:0-10 2:5-10 2:15-20 3:0-20 4:0-20]"+
		" [0:0-301 1:0-10 1:11-20 2:0-10 2:15-20 3:0-20 4:0-20]" {
		t.Errorf("got %s: %v", got, err)
	}
}

func TestUptimesOfASingleNode(t *testing.T) {
	s := openPooled(t)
	write(t, s, "uptimes", func(b trail.Sink) {
		for seconds, kind := range map[int64]string{0: "start", 100: "stop", 101: "stop", 200: "start",
			400: "start"} {
			b.Event(&trail.Event{AtMicros: at + seconds*second, Kind: kind})
		}
		m := testMessage(0)
		m.AppendedMicros = at + 300*second
		b.Message(&m)
	})
	got, err := s.searches().uptimes(t.Context(), at-second)
	want := []trail.Leadership{{FromMicros: at, ToMicros: at + 100*second, Stopped: true},
		{FromMicros: at + 200*second, ToMicros: at + 300*second}, {FromMicros: at + 400*second}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v: %v", got, want, err)
	}
	got, err = s.searches().uptimes(t.Context(), at+500*second)
	if err != nil || !slices.Equal(got, want[2:]) {
		t.Errorf("after the last start: %+v: %v", got, err)
	}
}

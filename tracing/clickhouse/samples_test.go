package clickhouse

import (
	"context"
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// addSampleRows adds the rows of the ith of 400 messages. The value of i selects what happens to
// the message.
func addSampleRows(b trail.Sink, i int) {
	m := testMessage(i)
	m.Tag = []string{"paid", "refunded"}[i%2]
	if i == 7 {
		m.Keys = []string{fmt.Sprintf("%010000d", i)}
	}
	d, c := someDelivery, someSettlement
	d.QueueID, d.From, d.To, d.AgainTo = m.QueueID, m.QueueOffset, m.QueueOffset+1, m.QueueOffset
	d.Skipped, d.Filtered, d.Client = nil, 0, fmt.Sprint("c", i%4)
	d.SentMicros = m.AppendedMicros + 2_000
	if i%4 == 2 { // delivered late
		d.SentMicros += 20_000_000
	}
	if i%8 == 5 {
		d.Skipped, d.Filtered = []int64{m.QueueOffset}, 1
	}
	c.QueueID, c.From, c.To, c.AtMicros = m.QueueID, m.QueueOffset, m.QueueOffset+1, d.SentMicros+5_000
	if i%4 == 1 { // acknowledged late
		c.AtMicros += 3_000_000
	}
	b.Message(&m)
	b.Delivery(&d)
	b.Settlement(&c)
	if i%50 == 0 {
		d.SentMicros += 1_000_000
		b.Delivery(&d)
	}
	if i%10 == 3 {
		c.Outcome = "sent-back"
		b.Settlement(&c)
	}
	if i%20 == 3 {
		m.Topic, m.OriginTopic, m.ReconsumeTimes = trail.DeadPrefix+"billing", "orders", 1
		m.ProducerClient, m.QueueID, m.QueueOffset = "", 0, int64(i)
		m.Position, m.AppendedMicros = m.Position+500_000, at+60_000_000+int64(i)
		b.Message(&m)
	}
}

func TestSample(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for i := range 400 {
			addSampleRows(b, i)
		}
	})
	q := trail.SampleQuery{Topic: "orders", Group: "billing", FromMicros: at, ToMicros: at + 120_000_000}
	got, err := s.Sample(context.Background(), q)
	if err != nil || got.Answer != trail.Found || len(got.Messages) != 400 || len(got.Deliveries) != 408 ||
		len(got.Settlements) != 440 {
		t.Fatalf("%v %s %s: %d messages, %d deliveries, %d settlements", err, got.Answer, got.Reason, len(got.Messages),
			len(got.Deliveries), len(got.Settlements))
	}
	if l := got.Looked; l.Moments != 1 || l.Stored != 400 || l.Messages != 400 || l.Share != 1 || l.Topics != 1 {
		t.Errorf("looked at %+v", l)
	}
	for i := range got.Messages {
		if k := got.Messages[i].Keys[0]; len(k) > 210 {
			t.Errorf("a key of %d bytes", len(k))
		}
	}
}

// A sample of dead letters includes their original messages and the deliveries of those.
func TestSampleDeadLetters(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for i := range 400 {
			addSampleRows(b, i)
		}
	})
	q := trail.SampleQuery{Topic: "orders", Group: "billing", FromMicros: at, ToMicros: at + 120_000_000,
		Copies: trail.StateRetried}
	// They were dead-lettered without a retry, so they also count as failed first deliveries.
	if got, err := s.Sample(context.Background(), q); err != nil || len(got.Messages) != 20 {
		t.Errorf("%v: %d retried", err, len(got.Messages))
	}
	q.Copies = trail.StateDead
	got, err := s.Sample(context.Background(), q)
	if err != nil || len(got.Messages) != 20 || len(got.First) != 20 || len(got.Deliveries) < 20 {
		t.Fatalf("%v %s %s: %d letters, %d first copies, %d deliveries", err, got.Answer, got.Reason, len(got.Messages),
			len(got.First), len(got.Deliveries))
	}
	for i := range got.First {
		if m := &got.First[i]; m.Topic != "orders" || m.QueueID != 3 || got.Messages[i].Topic != "%DLQ%billing" {
			t.Errorf("%+v", m)
		}
	}
}

func TestEmptySample(t *testing.T) {
	s := openPooled(t)
	got, err := s.Sample(context.Background(), trail.SampleQuery{Topic: "orders", FromMicros: at,
		ToMicros: at + 1})
	if err != nil || got.Answer != trail.Nothing {
		t.Errorf("%v %+v", err, got)
	}
}

// In a busy interval, the window is placed where the messages are. A quiet interval is read in full.
func TestSampleWindows(t *testing.T) {
	const minute = int64(60_000_000)
	counts := []trail.Bucket{{AtMicros: 0, Count: 100}, {AtMicros: minute, Count: 1_000_000},
		{AtMicros: 7 * minute, Count: 100}}
	list := slots(counts, minute, 0, 8*minute, 40_000, 2)
	busy, quiet := list[0], list[1]
	messages := float64(busy.BehindMicros-busy.LookedMicros) / float64(minute) * 1e6
	if len(list) != 2 || busy.LookedMicros < minute || busy.BehindMicros > 2*minute || messages < 18_000 ||
		messages > 22_000 {
		t.Errorf("%+v, with %.0f messages", busy, messages)
	}
	if quiet.LookedMicros != quiet.FromMicros || quiet.BehindMicros != 8*minute || quiet.FromMicros != busy.ToMicros {
		t.Errorf("%+v", quiet)
	}
}

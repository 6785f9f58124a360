package clickhouse

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// deadlineRows writes the rows of a test. All times are in seconds after the constant at.
type deadlineRows struct {
	trail.Sink
	n int
}

func (w *deadlineRows) message(id, topic string, offset, stored int64, change ...func(*trail.StoredMessage)) {
	w.n++
	m := testMessage(w.n)
	m.ID, m.Topic, m.QueueID, m.QueueOffset, m.AppendedMicros = id, topic, 1, offset, at+stored*second
	for _, f := range change {
		f(&m)
	}
	w.Message(&m)
}

func (w *deadlineRows) settle(outcome, topic string, from, to, when int64, change ...func(*trail.StoredSettlement)) {
	s := someSettlement
	s.Outcome, s.Topic, s.From, s.To, s.AtMicros, s.Position = outcome, topic, from, to, at+when*second, when
	for _, f := range change {
		f(&s)
	}
	w.Settlement(&s)
}

func (w *deadlineRows) deliver(topic string, from, to, when int64, change ...func(*trail.StoredDelivery)) {
	d := someDelivery
	d.Topic, d.From, d.To, d.SentMicros, d.Filtered, d.Skipped = topic, from, to, at+when*second, 0, nil
	for _, f := range change {
		f(&d)
	}
	w.Delivery(&d)
}

func wantMisses(t *testing.T, m trail.Misses, err error, total, unchecked uint64, missed ...string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for i := range m.Examples {
		got = append(got, m.Examples[i].ID)
	}
	slices.Sort(got)
	slices.Sort(missed)
	if all, n := m.Sum(); all != total || n != uint64(len(missed)) || m.Unchecked != unchecked || !slices.Equal(got, missed) {
		t.Errorf("got %d of %d missed (%q) and %d unchecked, want %q of %d and %d unchecked", n, all, got, m.Unchecked,
			missed, total, unchecked)
	}
}

var firstMinute = trail.DeadlineQuery{Topic: "orders", FromMicros: at + 30*second, ToMicros: at + 90*second,
	WithinMicros: 30 * second, Examples: 20}

func TestUnconsumed(t *testing.T) { inEachStore(t, testUnconsumed) }

func testUnconsumed(t *testing.T, s *Reader) {
	const retry, popRetry = "%RETRY%billing", "%RETRY%billing+orders"
	write(t, s, "deadlines", func(b trail.Sink) {
		w := &deadlineRows{Sink: b}
		retried := func(m *trail.StoredMessage) { m.OriginTopic = "orders" }
		w.message("too-old", "orders", 0, -1)
		w.message("too-old", retry, 0, 5, retried)
		w.message("before-the-group", "orders", 1, 0)
		w.settle("began", "orders", -1, 2, 50)
		w.message("prompt", "orders", 2, 1)
		w.message("prompt", "orders", 2, 1) // a refill stored the row again
		w.message("just-in-time", "orders", 3, 1)
		w.settle("acknowledged", "orders", 2, 4, 31)
		w.message("slow", "orders", 4, 1)
		w.settle("acknowledged", "orders", 4, 5, 32)
		w.message("pending", "orders", 5, 2, func(m *trail.StoredMessage) { m.Tag = "it's \\ odd" })
		w.settle("acknowledged", "orders", 5, 6, 3, func(s *trail.StoredSettlement) { s.Group = "audit" })
		w.settle("acknowledged", "orders", 5, 6, 3, func(s *trail.StoredSettlement) { s.Broker = "broker-b" })
		w.settle("invisible-changed", "orders", 5, 6, 3)

		// A commit also covers the messages that were sent back.
		w.message("failed", "orders", 6, 2)
		w.message("retried", "orders", 7, 2)
		w.settle("sent-back", "orders", 6, 8, 3)
		w.settle("acknowledged", "orders", 6, 8, 4)
		w.message("failed", retry, 1, 13, retried)
		w.message("retried", retry, 2, 13, retried)
		w.settle("sent-back", retry, 1, 2, 14)
		w.settle("acknowledged", retry, 0, 3, 15)
		w.message("revived", "orders", 8, 2)
		w.settle("lease-expired", "orders", 8, 9, 12)
		w.message("revived", popRetry, 0, 12, retried, func(m *trail.StoredMessage) { m.PopGroup = "billing" })
		w.settle("acknowledged", popRetry, 0, 1, 13)

		// An ordered remoting consumer sends the dead letter itself, so the commit is the only settlement.
		w.message("dead", "orders", 12, 2)
		w.message("dead", "%DLQ%billing", 0, 6, retried)
		w.message("dead-elsewhere", "orders", 13, 2)
		w.message("dead-elsewhere", "%DLQ%audit", 0, 6, retried)
		w.message("dead-and-resent", "orders", 14, 2)
		w.message("dead-and-resent", "%DLQ%billing", 1, 6, retried)
		w.message("dead-and-resent", retry, 3, 20, retried, func(m *trail.StoredMessage) { m.ResentFrom = m.OffsetID })
		w.settle("acknowledged", retry, 3, 4, 21)
		w.message("dead-after-a-rewind", "orders", 15, 2)
		w.settle("acknowledged", "orders", 12, 16, 7)
		w.message("dead-after-a-rewind", "%DLQ%billing", 2, 25, retried)

		w.message("reset-late", "orders", 9, 2)
		w.message("reset-in-time", "orders", 10, 20)
		w.settle("reset", "orders", 9, 11, 40)
		w.message("long-commit", "orders", 1<<40, 59, func(m *trail.StoredMessage) { m.QueueID = 2 })
		w.settle("acknowledged", "orders", 0, 1<<41, 80, func(s *trail.StoredSettlement) { s.QueueID = 2 })
		w.message("too-new", "orders", 11, 60)
		w.message("lite", "orders", 0, 5, func(m *trail.StoredMessage) { m.QueueID = 1 << 20 })
		b.Delivery(&someDelivery)
		w.deliver("orders", 2, 16, 2)
		w.deliver(retry, 0, 3, 13)
		w.deliver(retry, 3, 4, 20)
		w.deliver(popRetry, 0, 1, 12)
		w.deliver("orders", 1<<40, 1<<40+1, 60, func(d *trail.StoredDelivery) { d.QueueID = 2 })

		// A commit counts only if the same client had received the message, and had not stored a retry of it.
		for i, id := range []string{"never-delivered", "delivered-to-another", "delivered-too-late", "retried-by-its-client", "failed-after-a-rewind"} {
			w.message(id, "orders", int64(20+i), 2)
		}
		w.deliver("orders", 21, 22, 3, func(d *trail.StoredDelivery) { d.Client = "c2" })
		w.deliver("orders", 22, 23, 9)
		w.deliver("orders", 23, 25, 3)
		w.message("retried-by-its-client", trail.WheelTopic, 0, 4, retried, func(m *trail.StoredMessage) { m.RealTopic = retry })
		w.settle("acknowledged", "orders", 20, 25, 5)
		w.settle("sent-back", "orders", 24, 25, 50)
	})
	m, err := s.Unconsumed(t.Context(), firstMinute, "billing")
	always := []string{"slow", "pending", "failed", "dead", "reset-late", "retried-by-its-client"}
	wantMisses(t, m, err, 18, 1, append(slices.Clone(always), "never-delivered", "delivered-to-another", "delivered-too-late")...)
	hole := trail.Shipped{AtMicros: at, Node: "node-2", Source: trail.SourceJournal, FromMicros: at + 3*second, ToMicros: at + 4*second, NotRecorded: 9}
	if err := s.Record(t.Context(), "hole", []trail.Shipped{hole}); err != nil {
		t.Fatal(err)
	}
	m, err = s.Unconsumed(t.Context(), firstMinute, "billing")
	wantMisses(t, m, err, 18, 1, always...)
	q := firstMinute
	q.Tags = []string{"it's \\ odd", "other"}
	m, err = s.Unconsumed(t.Context(), q, "billing")
	wantMisses(t, m, err, 1, 0, "pending")

	for group, want := range map[string][]string{"billing": {someDelivery.Subscription}, "unknown": nil} {
		if got, err := s.Subscriptions(t.Context(), "orders", group, at, at+second); err != nil || !slices.Equal(got, want) {
			t.Errorf("got the subscriptions %q of %s (%v), want %q", got, group, err, want)
		}
		if got, err := s.Settles(t.Context(), "orders", group, at, at+9*second); err != nil || got != (want != nil) {
			t.Errorf("Settles(%s) = %v, %v", group, got, err)
		}
	}
}

func TestUnmatched(t *testing.T) { inEachStore(t, testUnmatched) }

func testUnmatched(t *testing.T, s *Reader) {
	write(t, s, "keys", func(b trail.Sink) {
		w := &deadlineRows{Sink: b}
		add := func(id, topic string, stored int64, keys ...string) {
			w.message(id, topic, int64(w.n), stored, func(m *trail.StoredMessage) { m.Keys = keys })
		}
		for key, seen := range map[string]int64{"prompt": 11, "just-in-time": 40, "slow": 41, "earlier": -20, "stale": -21} {
			add(key, "orders", 10, key)
			add("payment", "payments", seen, key)
		}
		add("stale-and-prompt", "orders", 10, "twice")
		add("payment", "payments", -25, "twice")
		add("payment", "payments", 12, "another", "twice")
		add("never", "orders", 10, "never")
		add("refund", "refunds", 11, "never")
		add("one-of-two", "orders", 10, "prompt", "never")
		add("keyless", "orders", 10)
		add("too-new", "orders", 60, "never")
	})
	m, err := s.Unmatched(t.Context(), firstMinute, "payments")
	wantMisses(t, m, err, 8, 1, "slow", "stale", "never", "one-of-two")
}

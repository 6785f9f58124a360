package clickhouse

import (
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestSelect(t *testing.T) { inEachStore(t, testSelect) }

func testSelect(t *testing.T, s *Reader) {
	const retry = "%RETRY%billing"
	write(t, s, "selection", func(b trail.Sink) {
		w := &timedRows{Sink: b}
		by := func(client string) func(*trail.StoredSettlement) {
			return func(s *trail.StoredSettlement) { s.Client = client }
		}
		retried := func(m *trail.StoredMessage) { m.OriginTopic = "orders" }
		for i, id := range []string{"too-early", "bad", "sent-back", "dead", "good", "anonymous", "too-late", "other-group"} {
			w.message(id, "orders", int64(i), int64(i))
		}
		w.settle("acknowledged", "orders", 0, 1, 9, by("v2"))
		w.settle("sent-back", "orders", 2, 3, 9, by("v2"))
		w.message("dead", "%DLQ%billing", 0, 9, retried) // an ordered consumer leaves no settlement
		w.settle("acknowledged", "orders", 1, 4, 10, by("v2"))
		w.settle("acknowledged", "orders", 4, 5, 11, by("v1"))
		w.settle("acknowledged", "orders", 5, 6, 12, by(""))
		d := someDelivery
		d.Topic, d.From, d.To, d.Client, d.SentMicros = "orders", 5, 6, "v2", at+8*second
		b.Delivery(&d)
		w.settle("acknowledged", "orders", 6, 7, 20, by("v2"))
		w.settle("acknowledged", "orders", 7, 8, 12, by("v2"), func(s *trail.StoredSettlement) { s.Group = "audit" })
		w.message("retry", retry, 0, 13, retried)
		w.message("retry-of-another-topic", retry, 1, 13, func(m *trail.StoredMessage) { m.OriginTopic = "refunds" })
		w.settle("acknowledged", retry, 0, 2, 14, by("v2"))
		w.message("pop-retry", retry+"+orders", 0, 15, retried, func(m *trail.StoredMessage) { m.PopGroup = "billing" })
		w.settle("acknowledged", retry+"+orders", 0, 1, 16, by("v2"))
		w.message("retry-of-another-group", retry+"2", 0, 15, retried)
	})
	check := func(q trail.Selection, after *trail.Message, want string) []trail.Message {
		t.Helper()
		q.Group, q.Topics, q.Query.FromMicros, q.Query.ToMicros = "billing", []string{"orders"}, at+q.Query.FromMicros, at+20*second
		all, err := s.Select(t.Context(), &q, after)
		var got []string
		for i := range all {
			got = append(got, all[i].ID)
		}
		if err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Fatalf("%+v: got %q, %v; want %s", q, got, err, want)
		}
		return all
	}
	acked := trail.Selection{Acknowledged: true, Query: trail.Query{FromMicros: 10 * second}}
	all := check(acked, nil, "bad good anonymous retry pop-retry")
	check(acked, &all[1], "anonymous retry pop-retry")
	acked.Consumers = []string{"v2", "it's"}
	check(acked, nil, "bad anonymous retry pop-retry")
	check(trail.Selection{Query: trail.Query{FromMicros: 7 * second}}, nil, "other-group dead retry pop-retry")
	check(trail.Selection{Query: trail.Query{State: trail.StateDead}}, nil, "dead")
	check(trail.Selection{IDs: []string{"good", "it's", "retry-of-another-group"}}, nil, "good")

	got, err := s.Acknowledgers(t.Context(), "billing", []string{"orders"}, at+10*second, at+20*second)
	want := trail.Acknowledger{Client: "v2", Offsets: 6, FirstMicros: at + 10*second, LastMicros: at + 16*second}
	if err != nil || len(got) != 3 || got[2] != want {
		t.Errorf("got %+v, %v; want three consumers, the last being %+v", got, err, want)
	}
}

func TestSelectAfterALeaderChangeAndAReset(t *testing.T) {
	inEachStore(t, testSelectAfterALeaderChangeAndAReset)
}

func testSelectAfterALeaderChangeAndAReset(t *testing.T, s *Reader) {
	write(t, s, "selection", func(b trail.Sink) {
		w, position := &timedRows{Sink: b}, int64(0)
		settle := func(outcome string, from, to, when int64) {
			position++
			w.settle(outcome, "orders", from, to, when, func(s *trail.StoredSettlement) { s.Position = position })
		}
		for i, id := range []string{"old", "failed-before-the-reset", "failed-again", "after-the-election", "unread"} {
			w.message(id, "orders", int64(i), 0)
		}
		settle("sent-back", 1, 3, 1)
		settle("acknowledged", 0, 3, 2)
		settle("rewound", 1, 1, 3)
		settle("sent-back", 2, 3, 11)
		settle("acknowledged", -1, 4, 12)
	})
	all, err := s.Select(t.Context(), &trail.Selection{Group: "billing", Topics: []string{"orders"}, Acknowledged: true,
		Consumers: []string{"c1"}, Query: trail.Query{FromMicros: at + 10*second, ToMicros: at + 20*second}}, nil)
	if err != nil || len(all) != 2 || all[0].ID != "failed-before-the-reset" || all[1].ID != "after-the-election" {
		t.Errorf("got %+v, %v", all, err)
	}
}

func TestHiddenKeys(t *testing.T) { inEachStore(t, testHiddenKeys) }

func testHiddenKeys(t *testing.T, s *Reader) {
	write(t, s, "hidden", func(b trail.Sink) {
		w := &timedRows{Sink: b}
		for topic, change := range map[string]func(*trail.StoredMessage){
			"orders": nil, "refunds": nil, "RMQ_SYS_TRACE_TOPIC": nil, "%RETRY%unknown": nil,
			"%DLQ%billing":   func(m *trail.StoredMessage) { m.OriginTopic = "orders" },
			"%DLQ%refunding": func(m *trail.StoredMessage) { m.OriginTopic = "refunds" },
			trail.WheelTopic: func(m *trail.StoredMessage) { m.RealTopic = "orders" },
		} {
			w.message(topic, topic, 0, 1, func(m *trail.StoredMessage) {
				if m.Keys = []string{"secret"}; change != nil {
					change(m)
				}
			})
			b.Event(&trail.Event{AtMicros: at, Kind: trail.KindRefusal, Topic: topic, Count: 1,
				Detail: map[string]string{trail.DetailKeys: "secret", "requestCode": "10"}})
		}
	})
	hidden := s.Read(trail.Scope{HiddenKeys: []string{"orders"}})
	for key, want := range map[string]int{"": 7, "secret": 2} {
		m, err := hidden.Search(t.Context(), trail.Query{Key: key, FromMicros: at, ToMicros: at + 2*second})
		if err != nil || len(m.Messages) != want {
			t.Fatalf("key %q: got %d messages (%s, %v), want %d", key, len(m.Messages), m.Reason, err, want)
		}
		for _, one := range m.Messages {
			if (len(one.Keys) > 0) != (one.UserTopic() == "refunds") {
				t.Errorf("a message in %s has the keys %q", one.Topic, one.Keys)
			}
		}
	}
	events, err := hidden.Refusals(t.Context(), at, at+second, 100, "", "")
	if err != nil || len(events) != 7 {
		t.Fatalf("got %d rejections, %v", len(events), err)
	}
	for _, e := range events {
		if (e.Detail[trail.DetailKeys] != "") != (e.Topic == "refunds" || e.Topic == trail.WheelTopic) {
			t.Errorf("a rejection for %s has the details %v", e.Topic, e.Detail)
		}
	}
}

// timedRows writes the rows of a test. All times are in seconds after the constant at.
type timedRows struct {
	trail.Sink
	n int
}

func (w *timedRows) message(id, topic string, offset, stored int64, change ...func(*trail.StoredMessage)) {
	w.n++
	m := testMessage(w.n)
	m.ID, m.Topic, m.QueueID, m.QueueOffset, m.AppendedMicros = id, topic, 1, offset, at+stored*second
	for _, f := range change {
		f(&m)
	}
	w.Message(&m)
}

func (w *timedRows) settle(outcome, topic string, from, to, when int64, change ...func(*trail.StoredSettlement)) {
	s := someSettlement
	s.Outcome, s.Topic, s.From, s.To, s.AtMicros, s.Position = outcome, topic, from, to, at+when*second, when
	for _, f := range change {
		f(&s)
	}
	w.Settlement(&s)
}

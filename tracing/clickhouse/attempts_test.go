package clickhouse

import (
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// writeAttempts stores three messages that billing dead-letters with one error, and that shipping acknowledges. Only the first has a
// report from shipping, which names no group and has an error too.
func writeAttempts(t *testing.T, s *Reader) {
	reports := NewAttemptBlock()
	write(t, s, "messages", func(sink trail.Sink) {
		for i := range int64(3) {
			m := trail.StoredMessage{Message: trail.Message{ID: fmt.Sprint("M", i), Topic: "orders", Broker: "broker-a", QueueOffset: i,
				Position: i + 1, AppendedMicros: at}}
			sink.Message(&m)
			m.Topic, m.OriginTopic, m.Position, m.AppendedMicros = "%DLQ%billing", "orders", i+10, at+9000
			sink.Message(&m)
			r := trail.AttemptRow{Attempt: trail.Attempt{ID: m.ID, Topic: "orders", AtMicros: at + 2000, Clues: trail.Clues{Group: "billing",
				Trace: [2]uint64{1, 2}, Span: 1<<63 + uint64(i), RecordedMicros: at + 20_000}}, Spans: []uint64{uint64(100 + i)},
				Error: trail.HandlerError{ID: "e1", Type: "Boom", Message: "card 4111", Detail: "INSERT", AtMicros: at + 3000 + i}}
			reports.Add(&r)
			reports.Add(&r)
			if i == 0 {
				r.Clues.Group, r.Clues.Span, r.Clues.PID, r.Clues.Process, r.Spans, r.Error.ID = "", 7, 4002, 2, nil, "e2"
				reports.Add(&r)
			}
		}
		for group, x := range map[string][2]string{"billing": {"host@4001#1", "sent-back"}, "shipping": {"host@4002#1", "acknowledged"}} {
			sink.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "broker-a", Topic: "orders", To: 3, Group: group, Client: x[0],
				SentMicros: at + 1000, Attempt: 1}})
			sink.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "broker-a", Topic: "orders", To: 3, Group: group,
				Client: x[0], Outcome: x[1], AtMicros: at + 9000}})
		}
	})
	reports.Seal()
	if err := s.WriteAttempts(t.Context(), "reports", reports); err != nil {
		t.Fatal(err)
	}
}

func TestAttempts(t *testing.T) { inEachStore(t, testAttempts) }

func testAttempts(t *testing.T, s *Reader) {
	ctx := t.Context()
	if s.HasReports(ctx) {
		t.Error("an empty trail has reports")
	}
	writeAttempts(t, s)
	if s.reports.Store(nil); !s.HasReports(ctx) {
		t.Error("no reports")
	}
	describe := func(s *Reader) (got []string) {
		l, _ := s.Lifecycle(ctx, "M0")
		for _, a := range l.Attempts {
			e := a.Errors[0]
			got = append(got, fmt.Sprintf("%v %d %v %d:%s %v %d", a.Groups, a.Number, a.Acknowledged, len(a.Errors), e.Message, e.DeadLetters, e.FirstMicros-at))
		}
		if l.AttemptsFailed {
			t.Error("the reports could not be read")
		}
		return slices.Sorted(slices.Values(got))
	}
	team := s.Read(restricted([]string{"orders", "%DLQ%billing"}, "billing"))
	masked := s.Read(trail.Scope{Names: team.scope.Names, HidesErrors: func(string) bool { return true }})
	const billing = "[billing] 1 false 1:card 4111 map[billing:3] 3000"
	for name, c := range map[string]struct {
		s    *Reader
		want []string
	}{
		"all":    {s, []string{billing, "[shipping] 1 true 1:card 4111 map[] 3000"}},
		"team":   {team, []string{billing}},
		"masked": {masked, []string{"[billing] 1 false 1: map[billing:3] 3000"}},
	} {
		if got := describe(c.s); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}

	for _, c := range []struct {
		s    *Reader
		q    trail.Query
		want int
	}{
		{s, trail.Query{State: trail.StateSwallowed}, 1}, {s, trail.Query{State: trail.StateSwallowed, Group: "billing"}, 0},
		{team, trail.Query{State: trail.StateSwallowed}, 0}, {s, trail.Query{Error: " E1"}, 3}, {team, trail.Query{Error: "e2"}, 0},
	} {
		c.q.Topic, c.q.FromMicros, c.q.ToMicros = "orders", at-1, at+1_000_000
		if m, err := c.s.Search(ctx, c.q); err != nil || m.Answer == trail.Failed || len(m.Messages) != c.want {
			t.Errorf("%+v: %d messages, %s, %v", c.q, len(m.Messages), m.Reason, err)
		}
	}
	selected, err := s.Select(ctx, &trail.Selection{Group: "shipping", Topics: []string{"orders"}, Acknowledged: true,
		Query: trail.Query{State: trail.StateSwallowed, FromMicros: at, ToMicros: at + 1_000_000}}, nil)
	if err != nil || len(selected) != 1 || selected[0].ID != "M0" {
		t.Errorf("selected %+v, %v", selected, err)
	}
	for group, want := range map[string]int{"billing": 3, "shipping": 0} {
		ids, err := s.Reported(ctx, trail.AttemptQuery{Group: group, Failed: true, Dead: true, FromMicros: at, ToMicros: at + 1_000_000, Limit: 9})
		if err != nil || len(ids) != want {
			t.Errorf("dead letters of %s: %v, %v", group, ids, err)
		}
	}
	for group, want := range map[string]int{"billing": 0, "shipping": 1} {
		ids, err := s.Reported(ctx, trail.AttemptQuery{Group: group, Failed: true, NotDead: true, FromMicros: at, ToMicros: at + 1_000_000, Limit: 9})
		if err != nil || len(ids) != want {
			t.Errorf("other failures of %s: %v, %v", group, ids, err)
		}
	}
	for _, c := range []struct {
		s          *Reader
		text, want string
	}{
		{s, "bOOm", "e1 Boom: card 4111;e2 Boom: card 4111;"}, {team, "boom: CARD 4", "e1 Boom: card 4111;"}, {s, "INSERT", ""},
		{masked, "boo", "e1 Boom;"}, {masked, "4111", ""},
	} {
		found, err := c.s.Find(ctx, trail.FindQuery{Text: c.text, FromMicros: at, ToMicros: at + 1_000_000, Limit: 8, Errors: true})
		got := ""
		for _, e := range found.Errors {
			got += e.ID + " " + e.Title + ";"
		}
		if err != nil || got != c.want {
			t.Errorf("errors with %q: got %q, %v, want %q", c.text, got, err, c.want)
		}
	}
	rows, err := s.AttemptsWith(ctx, []uint64{1<<63 + 1, 102, 999}, at)
	if err != nil || len(rows) != 4 || slices.ContainsFunc(rows, func(r trail.AttemptRow) bool { return r.ID == "M0" }) {
		t.Errorf("parents: %+v, %v", rows, err)
	}
}

func TestSearchForMessagesRetriedAfterAnError(t *testing.T) {
	inEachStore(t, testSearchForMessagesRetriedAfterAnError)
}

func testSearchForMessagesRetriedAfterAnError(t *testing.T, s *Reader) {
	reports := NewAttemptBlock()
	writeAttempts(t, s)
	write(t, s, "retried", func(sink trail.Sink) {
		sink.Message(&trail.StoredMessage{Message: trail.Message{ID: "R", Topic: "orders", Broker: "broker-a", QueueOffset: 3, Position: 4,
			AppendedMicros: at}})
		sink.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Broker: "broker-a", Topic: "orders", From: 3, To: 4, Group: "billing",
			Client: "host@4001#1", SentMicros: at + 1000, Attempt: 1}})
	})
	reports.Add(&trail.AttemptRow{Attempt: trail.Attempt{ID: "R", Topic: "orders", AtMicros: at + 2000,
		Clues: trail.Clues{Group: "billing", Span: 9, RecordedMicros: at + 20_000}}, Error: trail.HandlerError{ID: "e1", Type: "Boom"}})
	reports.Seal()
	if err := s.WriteAttempts(t.Context(), "retried", reports); err != nil {
		t.Fatal(err)
	}
	// The other messages of billing are dead letters, and shipping has acknowledged its failure.
	for group, want := range map[string]int{"billing": 1, "shipping": 0} {
		m, err := s.Search(t.Context(), trail.Query{Group: group, State: trail.StateRetriedAfterError, FromMicros: at - 1, ToMicros: at + 1_000_000})
		if err != nil || m.Answer == trail.Failed || len(m.Messages) != want {
			t.Errorf("%s: %d messages, %s, %v", group, len(m.Messages), m.Reason, err)
		}
	}
}

func TestErrorRates(t *testing.T) { inEachStore(t, testErrorRates) }

func testErrorRates(t *testing.T, s *Reader) {
	ctx := t.Context()
	writeAttempts(t, s)
	recent, err := s.RecentErrors(ctx, at, 2, 10)
	if want := (trail.RecentError{Topic: "orders", Group: "billing", ID: "e1", Messages: 3}); err != nil || len(recent) != 1 || recent[0] != want {
		t.Errorf("got %+v, %v", recent, err)
	}
	rates, err := s.ErrorRate(ctx, trail.ErrorRateQuery{Topic: "orders", Group: "billing", Error: &trail.HandlerError{ID: "e1", Type: "Boom"}, FromMicros: at,
		FineFromMicros: at + 1e6})
	want := trail.ErrorRate{FromMicros: at - at%60e6, LastMicros: at + 20_000, Messages: 3, WithError: 3, WithAlike: 1}
	if err != nil || len(rates) != 1 || rates[0] != want {
		t.Errorf("got %+v, %v, want %+v", rates, err, want)
	}
}

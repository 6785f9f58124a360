package clickhouse

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func TestDroppedIDLeadsToItsOriginal(t *testing.T) {
	s := openPooled(t)
	write(t, s, "selection", func(b trail.Sink) {
		m := testMessage(1)
		m.ID, m.AppendedMicros = "first", at+second
		b.Message(&m)
		for _, r := range [][3]string{{"second", trail.RepeatDropped, "first"}, {"first", trail.RepeatedAs, "second"}} {
			b.Step(&trail.StoredStep{RecordedMicros: at + 2*second, Step: trail.Step{ID: r[0], Name: r[1], Topic: "orders",
				AtMicros: at + 2*second, Status: "Ok", Source: "broker", Detail: "broker-a " + r[2], Error: trail.RepeatChanged}})
		}
	})
	if got, err := s.OriginalIDs(t.Context(), []string{"first", "second", "it's"}); err != nil || len(got) != 1 || got["second"] != "first" {
		t.Errorf("originals: %v, %v", got, err)
	}
	m, err := s.Search(t.Context(), trail.Query{ID: "second", FromMicros: at, ToMicros: at + 9*second})
	if err != nil || len(m.Messages) != 1 || m.Messages[0].ID != "first" {
		t.Errorf("search: %+v, %v", m, err)
	}
	for _, id := range []string{"first", "second"} {
		l, _ := s.Lifecycle(t.Context(), id)
		if !slices.ContainsFunc(l.Events, func(e trail.Event) bool { return e.Code() == trail.RepeatChanged && e.Detail["other"] == "second" }) {
			t.Errorf("events of %s: %+v", id, l.Events)
		}
	}
}

package verdict

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestReports(t *testing.T) {
	failed := func(n int, id string, groups ...string) trail.Attempt {
		return trail.Attempt{Groups: groups, Number: n, DeliveredMicros: int64(n),
			Errors: []trail.HandlerError{{ID: id, Type: "Boom", DeadLetters: map[string]int64{"g": 213}}}}
	}
	swallowed, replayed := failed(1, "a", "g"), failed(1, "a", "g")
	swallowed.Acknowledged, replayed.Acknowledged, replayed.Clues.ResentMicros = true, true, 9
	for _, c := range []struct {
		state    State
		attempts []trail.Attempt
		want     []string
	}{
		{Dead, []trail.Attempt{failed(1, "a", "g"), failed(2, "a", "g"), failed(3, "a", "g")}, []string{"error-of-each", "error-history"}},
		{Retrying, []trail.Attempt{failed(1, "a", "g"), failed(2, "a", "g"), failed(3, "b", "g")}, []string{"error-of-one", "error-of-some"}},
		{Dead, []trail.Attempt{failed(0, "a", "g", "other"), failed(1, "b", "other")}, []string{"error-of-either"}},
		{Retrying, []trail.Attempt{failed(4, "a", "g")}, []string{"retried-in-client", "error-of-one"}},
		{Consumed, []trail.Attempt{swallowed}, []string{"acked-with-error"}},
		{Consumed, []trail.Attempt{replayed}, []string{"error-before-resend"}},
		{Consumed, []trail.Attempt{{Groups: []string{"g"}, DurationMicros: 2e6, Call: "GET", CallMicros: 1e6}}, []string{"slow-call"}},
	} {
		f := facts{life: &trail.Lifecycle{Attempts: c.attempts}, g: &inspect.Group{Name: "g"}}
		var got []string
		for _, e := range f.reports(&Verdict{Group: "g", State: c.state, Attempts: 3}) {
			if got = append(got, e.Code); e.Text == "" || e.Code == "error-history" && e.Values["others"] != "212" {
				t.Errorf("%+v", e)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}

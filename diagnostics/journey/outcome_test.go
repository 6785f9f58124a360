package journey

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

func TestABroadcastCountsOnceItsConsumersHaveFinished(t *testing.T) {
	var stops []Stop
	for offset := range int64(2) {
		stops = append(stops, Stop{Kind: Sent, Judged: true, Verdicts: []verdict.Verdict{{Group: "prices", State: verdict.Unknown,
			Because: fate.Broadcast, Where: verdict.Location{QueueOffset: offset}}}})
	}
	for finished, want := range [][2]Progress{{Open, Open}, {Open, Open}, {Met, Missed}} {
		for i, outcome := range []verdict.State{verdict.Consumed, verdict.Dead} {
			x := Expectation{Group: "prices", State: outcome,
				BroadcastFinished: func(at *verdict.Location) bool { return at.QueueOffset < int64(finished) }}
			if got, _, _ := x.Check(stops); got != want[i] {
				t.Errorf("with %d of 2 finished, expecting %s: %d, want %d", finished, outcome, got, want[i])
			}
		}
	}
}

func TestExpectations(t *testing.T) {
	// Each word is the state of one of the key's messages in the group.
	for states, want := range map[string][2]Progress{ // for consumed, and for a dead letter
		"":                    {Open, Open},
		"consumed":            {Met, Missed},
		"dead":                {Missed, Met},
		"consumed retrying":   {Open, Open},
		"consumed scheduled":  {Open, Open},
		"consumed unknown":    {Open, Open},
		"unchecked consumed":  {Open, Open},
		"dead waiting":        {Missed, Met},
		"consumed dead":       {Missed, Met},
		"filtered":            {Open, Open},
		"filtered consumed":   {Met, Missed},
		"consumed cancelled":  {Met, Missed},
		"skipped":             {Missed, Missed},
		"consumed discarded":  {Missed, Missed},
		"not-subscribed dead": {Missed, Met},
	} {
		var stops []Stop
		for state := range strings.FieldsSeq(states) {
			stops = append(stops, Stop{Kind: Sent, Topic: "orders", Judged: state != "unchecked",
				Verdicts: []verdict.Verdict{{Group: "other", State: verdict.Dead}, {Group: "billing", State: verdict.State(state)}}})
		}
		for i, outcome := range []verdict.State{verdict.Consumed, verdict.Dead} {
			if got, _, _ := (&Expectation{Group: "billing", State: outcome}).Check(stops); got != want[i] {
				t.Errorf("%q, expecting %s: %d, want %d", states, outcome, got, want[i])
			}
			if got, _, _ := (&Expectation{Group: "billing", Topic: "payments", State: outcome}).Check(stops); got != Open {
				t.Errorf("%q in another topic decides: %d", states, got)
			}
		}
	}
}

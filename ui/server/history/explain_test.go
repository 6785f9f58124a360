package history

import (
	"testing"

	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// A message without a verdict must not look like one that no group reads.
func TestAStopSaysThatItsVerdictsAreMissing(t *testing.T) {
	for judged, want := range map[bool]int{true: 0, false: 1} {
		var x explanation
		x.stop(&journey.Stop{Kind: journey.Sent, Judged: judged})
		if got := x.Parts[0].Evidence; len(got) != want {
			t.Errorf("judged %v: got %q, want %d lines", judged, got, want)
		}
	}
}

func TestAnOptionalStepDoesNotOpenAnExplanation(t *testing.T) {
	var x explanation
	x.message(&api.MessageLife{Life: trail.Lifecycle{Messages: []trail.Message{{ID: "m"}}}, Sends: []verdict.Send{{Number: 1}},
		Unreached: []journey.UnreachedStep{{State: journey.StepOptional, Page: "/optional"}, {State: journey.StepMissed, Page: "/missed"}}})
	if len(x.Parts) < 2 || x.Parts[0].Page != "/missed" || x.Parts[len(x.Parts)-1].Page != "/optional" {
		t.Errorf("got %+v", x.Parts)
	}
}

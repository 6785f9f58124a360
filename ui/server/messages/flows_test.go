package messages

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestAFlowNamesItsGap(t *testing.T) {
	gap := trail.Gap{Code: trail.GapFull, ToMicros: 2e6}
	coverage := trail.Coverage{FromMicros: 1e6, ToMicros: 3e6, Gaps: []trail.Gap{gap}}
	for _, l := range []catalog.Locale{{}, {Chinese: true}} {
		want := verdict.GapEvidence(gap)
		want.Localize(l)
		if p := noKeyArrived(l, &coverage, 0, trail.FlowStep{Topic: "a"}, trail.FlowStep{Topic: "b"}); !strings.Contains(p.Detail, want.Text) {
			t.Errorf("got %q, want it to name %q", p.Detail, want.Text)
		}
	}
	found := &Stopped{Survey: &flows.Survey{Coverage: coverage}}
	if summary, notes := summaryOf(found), found.Notes(); summary.Code != "stopped-unknown" || len(notes) != 1 || notes[0].Code != "read-gap" {
		t.Errorf("got %+v and %+v", summary, notes)
	}
}

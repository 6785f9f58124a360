package history

import (
	"testing"

	"github.com/contrailmq/contrail/diagnostics/journey"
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

package messages

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
)

func TestUnusedGroupDecidesAnOutcomeLast(t *testing.T) {
	for other, want := range map[verdict.State]string{verdict.Retrying: "retrying [billing]", verdict.Offline: "offline [billing]",
		verdict.Consumed: "consumed [billing]", verdict.FilteredOut: "offline [legacy]"} {
		all := []verdict.Verdict{{Group: "legacy", State: verdict.Offline, Unused: true}, {Group: "billing", State: other}}
		got := outcomeOf(&api.MessageLife{Verdicts: all, Urgent: verdict.MostUrgent(all)})
		if text := fmt.Sprint(got.State, " ", got.Groups); text != want {
			t.Errorf("beside a group that is %s, the outcome is %s, want %s", other, text, want)
		}
	}
}

package dlq

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
)

func TestAcknowledgedHeadline(t *testing.T) {
	for want, all := range map[string]api.RetriedErrors{
		"OTLP": {}, "no error was reported": {Recorded: true}, "incomplete": {Recorded: true, Truncated: true}, "despite 2": {Recorded: true, Omitted: 2},
		"because rows were lost": {Recorded: true, Gap: &verdict.Evidence{Text: "rows were lost"}}, "unknown": {Gap: &verdict.Evidence{}},
	} {
		if got := acknowledgedHeadline("billing", &all); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package tracking

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A row at 100% can have fewer keys than the step above it, and must say where the others are.
func TestAFunnelRowAccountsForTheKeysThatHaveNotArrived(t *testing.T) {
	row := flows.Row{Depth: 1, OneIn: 10, Keys: 200, Reached: 120, Share: 1, Underway: 47, Elsewhere: 33,
		Step: trail.FlowStep{Topic: "approved"}, Alternatives: []trail.FlowStep{{Topic: "rejected"}}}
	var out strings.Builder
	new(flowFlags).printRow(&out, []flows.Row{{}, row}, 1)
	for _, want := range []string{"~1200", "~470", "~330", "rejected"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q lacks %s", out.String(), want)
		}
	}
}

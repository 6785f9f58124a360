package groups

import (
	"testing"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestIdenticalReportsWithSeveralFindingsDoNotDiffer(t *testing.T) {
	r := &Report{Items: []Item{{Code: ItemFindings, Verdict: Problem, Number: 1}, {Code: ItemFindings, Verdict: Fine}}}
	if got := Compare(r, r); len(got) != 0 {
		t.Errorf("got changes %+v, want none", got)
	}
}

func TestReportedTimesMatchAConsumerByHost(t *testing.T) {
	for addr, id := range map[string]string{"10.0.0.7:4711": "10.0.0.7@1", "[fd00::7]:4711": "fd00::7@1", "fd00::7": "fd00::7@1"} {
		consumers := tally{list: []Member{{ClientID: id}}}
		consumers.addReported(&trail.ReportedWork{Addr: addr, Messages: findings.FewMessages, P50: 1000})
		if got := consumers.list[0].Processing.Median; got != 1000 {
			t.Errorf("report from %s: consumer %s has median %d, want 1000", addr, id, got)
		}
	}
}

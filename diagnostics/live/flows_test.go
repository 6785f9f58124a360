package live

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
)

func TestABurstIsRememberedUntilTheNextLook(t *testing.T) {
	var seen traffic
	now := time.Now()
	idle, busy := &findings.Report{}, &findings.Report{Topics: map[string]findings.TopicSummary{"orders": {PerSecond: 1}}}
	for _, step := range []struct {
		name   string
		after  time.Duration
		report *findings.Report
		want   bool
	}{
		{"without a report", 0, nil, true},
		{"before any message", time.Second, idle, false},
		{"during a burst", time.Second, busy, true},
		{"after the longest pause", maxWatchPause + adoptInterval, idle, true},
		{"long after it", watchAfterTraffic, idle, false},
	} {
		now = now.Add(step.after)
		seen.note(step.report, now)
		if got := seen.isRecent(now); got != step.want {
			t.Errorf("%s: recent is %v", step.name, got)
		}
	}
}

package reports

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A node's version becomes unknown when it stops reporting, because it may come back with another one.
func TestVersionsOfOtherNodes(t *testing.T) {
	f, now := &Exchange{}, time.Now()
	f.addReport(2, &inspect.NodeFlow{Version: "v1"}, inspect.Flow{}, now)
	f.addReport(3, &inspect.NodeFlow{Version: ""}, inspect.Flow{}, now)
	for _, x := range []struct {
		node  uint64
		after time.Duration
		want  string
	}{{2, 0, "v1"}, {2, inspect.ReportMaxAge + 1, ""}, {3, 0, inspect.EarlierVersion}, {4, 0, ""}} {
		if got := f.VersionOf(x.node, now.Add(x.after)); got != x.want {
			t.Errorf("node %d after %v: %q, want %q", x.node, x.after, got, x.want)
		}
	}
}

func TestNewLogCommandsWaitForTheUpgrade(t *testing.T) {
	var f Exchange
	for i, step := range []struct {
		node   uint64
		format int
		want   bool
	}{{2, 0, false}, {3, 7, false}, {2, 7, true}} {
		f.addReport(step.node, &inspect.NodeFlow{Format: step.format}, inspect.Flow{}, time.Now())
		if got := f.SupportsFormat(7, 1, []uint64{1, 2, 3}); got != step.want {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
	}
	if new(Exchange).SupportsFormat(7, 1, []uint64{1, 2, 3}) || !f.SupportsFormat(7, 1, []uint64{1, 2, 4}) {
		t.Error("a format must count as supported exactly when a majority is known to support it")
	}
}

package groups

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestRemoteCountsAddOnlyIncreases(t *testing.T) {
	reading := func(node, applied uint64, run, messages int64) replicaCounts {
		return replicaCounts{Node: node, Applied: applied, Opened: run,
			Topics: map[string]inspect.TopicCount{"t": {Messages: messages, Bytes: 10 * messages}}}
	}
	c := remoteCounts{bases: map[uint64]countBase{}}
	for _, step := range []struct {
		name     string
		readings []replicaCounts
		want     int64
	}{
		{"first reading", []replicaCounts{reading(1, 100, 1, 9000), reading(2, 100, 1, 50)}, 0},
		{"one replica stalls", []replicaCounts{reading(1, 100, 1, 9000), reading(2, 110, 1, 60)}, 10},
		{"only it responds", []replicaCounts{reading(1, 105, 1, 9005)}, 10},
		{"it catches up", []replicaCounts{reading(1, 112, 1, 9012)}, 12},
		{"only the other responds", []replicaCounts{reading(2, 115, 1, 65)}, 15},
		{"one restarted", []replicaCounts{reading(1, 116, 2, 700), reading(2, 116, 1, 66)}, 16},
		{"all restarted", []replicaCounts{reading(1, 117, 3, 300)}, 16},
		{"topic recreated", []replicaCounts{reading(1, 120, 3, 2)}, 2},
	} {
		c.add(step.readings)
		if got := c.totals["t"]; got.Messages != step.want || got.Bytes != 10*step.want {
			t.Errorf("%s: got %+v, want %d messages", step.name, got, step.want)
		}
	}
}

package node

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestRemoteCountsAddOnlyIncreases(t *testing.T) {
	reading := func(run, messages int64) replicaCounts {
		return replicaCounts{Opened: run, Topics: map[string]inspect.TopicCount{"t": {Messages: messages, Bytes: 10 * messages}}}
	}
	var c remoteCounts
	for _, step := range []struct {
		name     string
		readings []replicaCounts
		want     int64
	}{
		{"first reading", []replicaCounts{reading(1, 9000), reading(2, 50)}, 0},
		{"increase", []replicaCounts{reading(1, 9010), reading(2, 60)}, 10},
		{"leader failed", []replicaCounts{reading(2, 65)}, 15},
		{"leader restarted", []replicaCounts{reading(3, 700), reading(2, 66)}, 16},
		{"all restarted", []replicaCounts{reading(4, 300)}, 16},
		{"topic recreated", []replicaCounts{reading(4, 2)}, 2},
	} {
		c.add(step.readings)
		if got := c.totals["t"]; got.Messages != step.want || got.Bytes != 10*step.want {
			t.Errorf("%s: got %+v, want %d messages", step.name, got, step.want)
		}
	}
}

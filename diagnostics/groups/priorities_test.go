package groups

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The note names the priority that has waited longest, and the priorities that the trail shows were delivered
// meanwhile.
func TestOvertakenPriority(t *testing.T) {
	now := 1000 * second
	queue := func(topic string, id int32, waits int64) inspect.GroupQueue {
		q := inspect.GroupQueue{Broker: "b", Topic: topic, QueueID: id}
		if waits > 0 {
			q.ReadySince = now/1000 - waits*1000
		}
		return q
	}
	delivered := func(id int32, ago int64) trail.Delivery {
		return trail.Delivery{Broker: "b", Topic: "alarms", QueueID: id, Messages: 2, SentMicros: now - ago*second}
	}
	all := []trail.Delivery{delivered(3, 50), delivered(1, 30), delivered(2, 20), delivered(3, 10), delivered(0, 5)}
	for name, c := range map[string]struct {
		queues []inspect.GroupQueue
		order  string
		want   string
	}{
		"the lowest waits": {[]inspect.GroupQueue{queue("alarms", 0, 40), queue("alarms", 1, 12)}, inspect.HighestFirst,
			"Priority 0 of alarms has waited 40 s: messages of priority 1, 2, 3 were delivered first."},
		"the highest is never overtaken": {[]inspect.GroupQueue{queue("alarms", 3, 60), queue("alarms", 1, 15)},
			inspect.HighestFirst, "Priority 1 of alarms has waited 15 s: messages of priority 3 were delivered first."},
		"0 is the highest": {[]inspect.GroupQueue{queue("alarms", 2, 40)}, inspect.ZeroFirst,
			"Priority 2 of alarms has waited 40 s: messages of priority 0, 1 were delivered first."},
		"retries": {[]inspect.GroupQueue{queue("%RETRY%g+alarms", 0, 8)}, inspect.HighestFirst,
			"Retries of alarms have waited 8 s: messages of priority 0 were delivered first."},
		"no backlog":                 {[]inspect.GroupQueue{queue("alarms", 0, 0)}, inspect.HighestFirst, ""},
		"no deliveries since":        {[]inspect.GroupQueue{queue("alarms", 0, 4)}, inspect.HighestFirst, ""},
		"a topic without priorities": {[]inspect.GroupQueue{queue("alarms", 0, 40)}, "", ""},
	} {
		snap := &Snapshot{Group: inspect.Group{Name: "g", Queues: c.queues}, NowMicros: now, ToMicros: now,
			Priorities: map[string]string{"alarms": c.order}, Work: trail.GroupWork{Deliveries: all}}
		if got := overtaken(snap); got.Text != c.want {
			t.Errorf("%s: %q", name, got.Text)
		}
	}
}

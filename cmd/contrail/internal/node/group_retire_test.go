package node

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestUnconsumedIncludesQueuesWithoutLag(t *testing.T) {
	topic := inspect.Topic{Name: "t", Queues: []inspect.Queue{{ID: 0, Max: 5}, {ID: 1, Min: 10, Max: 30}, {ID: 2, Max: 7}}}
	group := inspect.Group{Queues: []inspect.GroupQueue{{Topic: "t", QueueID: 0, Committed: 5},
		{Topic: "other", QueueID: 1, Committed: 30}, {Topic: "t", QueueID: 2, Committed: 4, Unsubscribed: true}}}
	if got := unconsumed(&topic, &group); got != 23 {
		t.Errorf("%d unconsumed messages, want 23", got)
	}
}

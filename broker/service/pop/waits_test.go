package pop_test

import (
	"testing"

	"github.com/contrailmq/contrail/broker/service/pop"
)

// Nothing is left of a pop whose connection was closed while it waited.
func TestAClosedConnectionLeavesNothing(t *testing.T) {
	w := newWorld(t, 1<<20, 1, "m")
	w.pop(1)
	w.Pop.Receive(&pop.Request{Client: w.client, Group: "g", Topic: "orders", QueueID: -1, MaxMessages: 1,
		InvisibleMillis: hour, PollMillis: 60_000},
		func(*pop.Result) { t.Error("answered although its connection is closed") })
	w.CancelPulls(w.client)
	groups, topics := w.Pop.Scopes()
	if w.Pop.PendingPolls() != 0 || groups != 0 || topics != 0 {
		t.Errorf("%d pops are held, for %d groups and %d topics", w.Pop.PendingPolls(), groups, topics)
	}
}

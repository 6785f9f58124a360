package pop_test

import (
	"testing"

	"github.com/contrailmq/contrail/broker/service/pop"
)

// Closing a connection releases all state of its waiting pops.
func TestClosedConnectionReleasesPolls(t *testing.T) {
	w := newFixture(t, 1<<20, 1, "m")
	w.pop(1)
	w.Pop.Receive(&pop.Request{Client: w.client, Group: "g", Topic: "orders", QueueID: -1, MaxMessages: 1,
		InvisibleMillis: hour, PollMillis: 60_000},
		func(*pop.Result) { t.Error("got a response on a closed connection") })
	w.CancelPulls(w.client)
	groups, topics := w.Pop.Scopes()
	if w.Pop.PendingPolls() != 0 || groups != 0 || topics != 0 {
		t.Errorf("%d pops are still pending, for %d groups and %d topics", w.Pop.PendingPolls(), groups, topics)
	}
}

package group

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// restarted returns a new registry, restored at now from a snapshot of old that was taken at at and passed through
// JSON.
func restarted(t *testing.T, old *Registry, at, now int64) *Registry {
	t.Helper()
	b, err := json.Marshal(old.Snapshot(at))
	if err != nil {
		t.Fatal(err)
	}
	var snapshot Snapshot
	if err := json.Unmarshal(b, &snapshot); err != nil {
		t.Fatal(err)
	}
	r := New()
	r.Restore(now, &snapshot)
	return r
}

func twoConsumers() *Registry {
	r, a, b := New(), &conn{}, &conn{}
	r.Connected(1, a, Identity{})
	r.Connected(1, b, Identity{})
	beat(r, 2, a, "a", "paid", 1)
	beat(r, 2, b, "b", "paid", 1)
	return r
}

func TestRestoreConsumersAfterRestart(t *testing.T) {
	r := restarted(t, twoConsumers(), 1000, 5000)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Fatal(ids)
	}
	if s, found, online := r.Subscription("g", "orders", ""); !found || !online || s.Expression != "paid" {
		t.Fatal(s, found, online)
	}
	if g, known := r.Group("g"); !known || !g.Online || g.Model != "CLUSTERING" || len(g.Members) != 0 {
		t.Fatalf("%+v", g)
	}
	again := restarted(t, r, 6000, 7000) // before any heartbeat has arrived
	if ids := again.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Error("consumers after a second restart:", ids)
	}
}

func TestHeartbeatsReplaceRestoredConsumers(t *testing.T) {
	r, a, c := restarted(t, twoConsumers(), 1000, 5000), &conn{}, &conn{}
	var events []journal.Event
	r.OnEvent = func(h journal.Event) { events = append(events, h) }
	r.Connected(5001, a, Identity{})
	r.Connected(5001, c, Identity{})
	if g, _ := r.Group("g"); g.Awaited != 2 {
		t.Error(g.Awaited, "consumers are awaited, want 2")
	}
	if beat(r, 6000, a, "a", "paid", 1) || len(events) != 1 || events[0].Kind != "connect" {
		t.Error("a restored consumer was treated as new:", events)
	}
	if notified := len(a.notified); notified != 1 {
		t.Errorf("a restored consumer was told to rebalance %d times, want 1", notified)
	}
	beat(r, 6001, c, "c", "paid", 1)
	if len(a.notified) != 2 || !slices.Equal(r.ConsumerIDs("g"), []string{"a", "b", "c"}) {
		t.Error(a.notified, r.ConsumerIDs("g"))
	}
	r.Close(7000, c)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Error("want [a b] after c disconnected, got", ids)
	}
	r.Expire(5000 + RestoredMillis - 1)
	notified := len(a.notified)
	r.Expire(5000 + RestoredMillis)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a"}) || len(a.notified) != notified+1 {
		t.Error("want b to expire and a to be notified, got", ids, a.notified)
	}
}

func TestRestoredConsumerCanUnregister(t *testing.T) {
	r, a := restarted(t, twoConsumers(), 1000, 5000), &conn{}
	r.Connected(5001, a, Identity{})
	r.Unregister(5002, a, "a", "", "g")
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"b"}) {
		t.Error(ids)
	}
	r.Unregister(5003, a, "b", "", "g")
	if _, _, online := r.Subscription("g", "orders", ""); online {
		t.Error("the group is online without consumers")
	}
}

func TestStaleSnapshotIsIgnored(t *testing.T) {
	r := restarted(t, twoConsumers(), 1000, 1000+ExpireAfterMillis)
	if ids := r.ConsumerIDs("g"); len(ids) != 0 {
		t.Error(ids)
	}
}

// Restarting a host brings its consumers back with new client IDs. The restored IDs must be dropped, or their queues
// would have no consumer until the IDs expire.
func TestRestartedConsumersReplaceRestoredOnes(t *testing.T) {
	r, c := restarted(t, twoConsumers(), 1000, 5000), &conn{}
	r.Connected(5001, c, Identity{})
	beat(r, 6000, c, "a2", "paid", 1)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a2"}) {
		t.Error(ids)
	}
}

// A new leader repeatedly receives snapshots from other replicas, which include consumers that are already connected
// to it. Those consumers must still be removed when they disconnect.
func TestDisconnectOverridesPeerSnapshot(t *testing.T) {
	all := twoConsumers().Snapshot(1000)
	all.Live = true
	r, a, b := New(), &conn{}, &conn{}
	r.Restore(1000, all)
	for c, id := range map[*conn]string{a: "a", b: "b"} {
		r.Connected(1001, c, Identity{})
		beat(r, 1002, c, id, "paid", 1)
	}
	r.Restore(2000, all)
	if g, _ := r.Group("g"); g.Awaited != 0 {
		t.Errorf("%d connected consumers are still awaited", g.Awaited)
	}
	r.Close(3000, b)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a"}) {
		t.Error(ids)
	}
}

package group

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// restarted is a registry that goes by what another one knew at the time, through its written form.
func restarted(t *testing.T, old *Registry, at, now int64) *Registry {
	t.Helper()
	b, err := json.Marshal(old.Snapshot(at))
	if err != nil {
		t.Fatal(err)
	}
	var told Snapshot
	if err := json.Unmarshal(b, &told); err != nil {
		t.Fatal(err)
	}
	r := New()
	r.Restore(now, &told)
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

func TestARestartedBrokerRemembersItsConsumers(t *testing.T) {
	r := restarted(t, twoConsumers(), 1000, 5000)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Fatal(ids)
	}
	if s, found, online := r.Subscription("g", "orders"); !found || !online || s.Expression != "paid" {
		t.Fatal(s, found, online)
	}
	if g, known := r.Group("g"); !known || !g.Online || g.Model != "CLUSTERING" || len(g.Members) != 0 {
		t.Fatalf("%+v", g)
	}
	again := restarted(t, r, 6000, 7000) // before anybody was heard
	if ids := again.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Error("a second restart forgets:", ids)
	}
}

func TestRememberedConsumersSpeakForThemselves(t *testing.T) {
	r, a, c := restarted(t, twoConsumers(), 1000, 5000), &conn{}, &conn{}
	var happened []journal.Event
	r.OnEvent = func(h journal.Event) { happened = append(happened, h) }
	r.Connected(5001, a, Identity{})
	r.Connected(5001, c, Identity{})
	if g, _ := r.Group("g"); g.Awaited != 2 {
		t.Error(g.Awaited, "members are awaited")
	}
	if beat(r, 6000, a, "a", "paid", 1) || len(happened) != 1 || happened[0].Kind != "connect" {
		t.Error("who was there before is new:", happened)
	}
	if told := len(a.notified); told != 1 {
		t.Errorf("who may have been started again is told %d times to look for its queues", told)
	}
	beat(r, 6001, c, "c", "paid", 1)
	if len(a.notified) != 2 || !slices.Equal(r.ConsumerIDs("g"), []string{"a", "b", "c"}) {
		t.Error(a.notified, r.ConsumerIDs("g"))
	}
	r.Close(7000, c)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a", "b"}) {
		t.Error("who was heard is remembered when it is gone:", ids)
	}
	r.Expire(5000 + RestoredMillis - 1)
	told := len(a.notified)
	r.Expire(5000 + RestoredMillis)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a"}) || len(a.notified) != told+1 {
		t.Error("b was not heard, and its queues are nobody's:", ids, a.notified)
	}
}

func TestAConsumerThatEndsDuringARestartIsForgotten(t *testing.T) {
	r, a := restarted(t, twoConsumers(), 1000, 5000), &conn{}
	r.Connected(5001, a, Identity{})
	r.Unregister(5002, a, "a", "", "g")
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"b"}) {
		t.Error(ids)
	}
	r.Unregister(5003, a, "b", "", "g")
	if _, _, online := r.Subscription("g", "orders"); online {
		t.Error("nobody is left")
	}
}

func TestAnOldRecollectionTellsNothing(t *testing.T) {
	r := restarted(t, twoConsumers(), 1000, 1000+ExpireAfterMillis)
	if ids := r.ConsumerIDs("g"); len(ids) != 0 {
		t.Error(ids)
	}
}

// A host that is started again brings its consumers back under new ids: the old ones' queues were nobody's for 35 s.
func TestConsumersThatWereStartedAgainHaveAllQueues(t *testing.T) {
	r, c := restarted(t, twoConsumers(), 1000, 5000), &conn{}
	r.Connected(5001, c, Identity{})
	beat(r, 6000, c, "a2", "paid", 1)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a2"}) {
		t.Error(ids)
	}
}

// What another member hears is told again and again while this one is new, also of consumers that are connected here.
func TestAConsumerThatDiesIsForgottenWhoeverToldOfIt(t *testing.T) {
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
		t.Errorf("%d members are awaited that are there", g.Awaited)
	}
	r.Close(3000, b)
	if ids := r.ConsumerIDs("g"); !slices.Equal(ids, []string{"a"}) {
		t.Error(ids)
	}
}

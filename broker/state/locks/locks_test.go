package locks

import (
	"encoding/json"
	"maps"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

func apply(t *testing.T, l *Table, now, millis int64, client string, queues []Queue) []Queue {
	t.Helper()
	b, err := json.Marshal(Record{now, millis, "g", client, queues})
	if err == nil {
		err = l.Apply(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l.Held(l.Clock(), "g", client, queues)
}

func TestLocks(t *testing.T) {
	l := New()
	q := []Queue{{"orders", "broker-a", 0}, {"orders", "broker-a", 1}}
	if got := apply(t, l, 0, ForMillis, "a", q); len(got) != 2 {
		t.Fatal(got)
	}
	if got := apply(t, l, 1, ForMillis, "b", q); len(got) != 0 {
		t.Fatal("two clients hold one queue", got)
	}
	apply(t, l, 1, 0, "b", q)
	apply(t, l, 1, 0, "a", q[:1])
	if got := apply(t, l, 2, ForMillis, "b", q); len(got) != 1 {
		t.Fatal(got)
	}
	if got := apply(t, l, ForMillis+1, ForMillis, "b", q); len(got) != 2 {
		t.Fatal("an expired lock holds", got)
	}
}

// What is fresh, or another's, needs no record.
func TestLocksThatAreSettled(t *testing.T) {
	l := New()
	q := []Queue{{"orders", "broker-a", 0}}
	if l.UpToDate(0, FreshMillis, "g", "a", q) {
		t.Error("a free queue")
	}
	apply(t, l, 0, ForMillis, "a", q)
	for now, want := range map[int64]string{0: "a", ForMillis - 1: "a", ForMillis: ""} {
		if got := l.Holder(now, "g", q[0]); got != want || l.Holder(now, "other", q[0]) != "" {
			t.Errorf("after %d ms it is held by %q", now, got)
		}
	}
	for now, want := range map[int64]bool{0: true, 20_000: true, 40_000: false} {
		if l.UpToDate(now, FreshMillis, "g", "a", q) != want {
			t.Errorf("after %d ms: %t", now, !want)
		}
	}
	if !l.UpToDate(40_000, FreshMillis, "g", "b", q) || l.UpToDate(ForMillis, FreshMillis, "g", "b", q) {
		t.Error("for another client")
	}
}

// Locks that nobody renews go, there is a limit of those that are held, and a copy is equal.
func TestLocksAreBounded(t *testing.T) {
	l := New()
	var queues []Queue
	for i := range int32(Max + 10) {
		queues = append(queues, Queue{"t", "broker-a", i})
	}
	// Encoding every queue as JSON is slow, so only the last ones go through Apply, except in the exhaustive tier.
	filled := len(queues) - testenv.Size(100, 100, len(queues))
	for _, q := range queues[:filled] {
		l.putLocked(lockKey{"g", q}, heldLock{"a", 1000 + ForMillis})
	}
	for range 2 {
		if n := filled + len(apply(t, l, 1000, ForMillis, "a", queues[filled:])); n != Max || len(l.held) != Max {
			t.Errorf("%d queues locked", n)
		}
	}
	again := New()
	again.Restore(l.Save())
	if !maps.Equal(again.held, l.held) || again.Clock() != l.Clock() {
		t.Error("a copy differs")
	}
	apply(t, l, 1000+ForMillis+lockPurgeMillis, ForMillis, "b", queues[:1])
	if n := len(l.held); n != 1 {
		t.Errorf("%d locks are kept", n)
	}
}

// A group is ordered as long as somebody holds one of its queues.
func TestAnyLockOfAGroup(t *testing.T) {
	l := New()
	apply := func(now, millis int64, group, client string) {
		b, err := json.Marshal(Record{Now: now, For: millis, Group: group, Client: client,
			Queues: []Queue{{Topic: "t", Broker: "b"}}})
		if err == nil {
			err = l.Apply(b)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	apply(1, 100, "g", "one")
	apply(1, 100, "g", "two") // it is another's
	if !l.Any(50, "g") || l.Any(50, "other") || l.Any(101, "g") {
		t.Error("while it is held")
	}
	clock, all := l.Save()
	l.Reset()
	if l.Any(50, "g") {
		t.Error("after a reset")
	}
	l.Restore(clock, all)
	apply(60, 0, "g", "two")
	if !l.Any(61, "g") {
		t.Error("given back by who does not hold it")
	}
	apply(60, 0, "g", "one")
	if l.Any(61, "g") || len(l.countByGroup) != 0 {
		t.Error("after it was given back")
	}
}

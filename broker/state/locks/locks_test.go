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
	if got := apply(t, l, 0, DurationMillis, "a", q); len(got) != 2 {
		t.Fatal(got)
	}
	if got := apply(t, l, 1, DurationMillis, "b", q); len(got) != 0 {
		t.Fatal("a second client locked queues that were already locked:", got)
	}
	apply(t, l, 1, 0, "b", q)
	apply(t, l, 1, 0, "a", q[:1])
	if got := apply(t, l, 2, DurationMillis, "b", q); len(got) != 1 {
		t.Fatal(got)
	}
	if got := apply(t, l, DurationMillis+1, DurationMillis, "b", q); len(got) != 2 {
		t.Fatal("an expired lock blocked another client, which got only", got)
	}
}

// A lock request needs no record if the client's lock is still fresh, or if another client holds the lock.
func TestUpToDate(t *testing.T) {
	l := New()
	q := []Queue{{"orders", "broker-a", 0}}
	if l.UpToDate(0, FreshMillis, "g", "a", q) {
		t.Error("UpToDate = true for an unlocked queue")
	}
	apply(t, l, 0, DurationMillis, "a", q)
	for now, want := range map[int64]string{0: "a", DurationMillis - 1: "a", DurationMillis: ""} {
		if got := l.Holder(now, "g", q[0]); got != want || l.Holder(now, "other", q[0]) != "" {
			t.Errorf("after %d ms: wrong holder %q", now, got)
		}
	}
	for now, want := range map[int64]bool{0: true, 20_000: true, 40_000: false} {
		if l.UpToDate(now, FreshMillis, "g", "a", q) != want {
			t.Errorf("after %d ms: wrong UpToDate result %t", now, !want)
		}
	}
	if !l.UpToDate(40_000, FreshMillis, "g", "b", q) || l.UpToDate(DurationMillis, FreshMillis, "g", "b", q) {
		t.Error("UpToDate for another client must be true until the lock expires, and false afterward")
	}
}

// The number of locks is limited, a full table survives Save and Restore, and expired locks are purged.
func TestLocksAreBounded(t *testing.T) {
	l := New()
	var queues []Queue
	for i := range int32(Max + 10) {
		queues = append(queues, Queue{"t", "broker-a", i})
	}
	// Encoding every queue as JSON is slow, so only the last ones go through Apply, except in the exhaustive tier.
	filled := len(queues) - testenv.Size(100, 100, len(queues))
	for _, q := range queues[:filled] {
		l.putLocked(lockKey{"g", q}, heldLock{"a", 1000 + DurationMillis})
	}
	for range 2 {
		if n := filled + len(apply(t, l, 1000, DurationMillis, "a", queues[filled:])); n != Max || len(l.held) != Max {
			t.Errorf("%d queues are locked, want Max", n)
		}
	}
	restored := New()
	restored.Restore(l.Save())
	if !maps.Equal(restored.held, l.held) || restored.Clock() != l.Clock() {
		t.Error("the restored table differs from the original")
	}
	apply(t, l, 1000+DurationMillis+lockPurgeMillis, DurationMillis, "b", queues[:1])
	if n := len(l.held); n != 1 {
		t.Errorf("%d locks remain after the others expired, want 1", n)
	}
}

// Any is true as long as a client of the group holds a lock.
func TestAny(t *testing.T) {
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
	apply(1, 100, "g", "two") // has no effect, because client one holds the lock
	if !l.Any(50, "g") || l.Any(50, "other") || l.Any(101, "g") {
		t.Error("Any must be true only for the lock's group, and only until the lock expires")
	}
	clock, all := l.Save()
	l.Reset()
	if l.Any(50, "g") {
		t.Error("Any = true after Reset")
	}
	l.Restore(clock, all)
	apply(60, 0, "g", "two")
	if !l.Any(61, "g") {
		t.Error("a client released a lock that it does not hold")
	}
	apply(60, 0, "g", "one")
	if l.Any(61, "g") || len(l.countByGroup) != 0 {
		t.Error("the group still has a lock after it was released")
	}
}

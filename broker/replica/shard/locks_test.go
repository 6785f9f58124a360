package shard

import (
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
)

var lockedQueues = []locks.Queue{{Topic: "orders", Broker: "broker-a", QueueID: 0}}

// lock proposes a lock command on the leader, and reports whether the client holds the queue afterwards.
func (n *trio) lock(client string, millis int64) bool {
	n.t.Helper()
	m := n.members[n.leader()]
	done := m.Command(entry.KindQueueLocks, m.LockBody(millis, "g", client, lockedQueues))
	n.run(2)
	if err := <-done; err != nil {
		n.t.Fatal(err)
	}
	return len(m.Locks().Held(m.LockNow(), "g", client, lockedQueues)) > 0
}

// Queue locks survive a failover, so that the new leader does not give a locked queue to a second client.
func TestQueueLocksSurviveFailover(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	l := n.awaitLeader()
	if !n.lock("one", locks.DurationMillis) || n.lock("two", locks.DurationMillis) {
		t.Fatal("want the first client to get the lock and the second to be denied")
	}
	disk := n.stop(l)
	n.awaitLeader()
	if n.lock("two", locks.DurationMillis) {
		t.Fatal("two clients hold one queue after a failover")
	}
	n.start(l, disk, 1, 2, 3)
	n.run(int(locks.DurationMillis / TickInterval.Milliseconds()))
	if !n.lock("two", locks.DurationMillis) {
		t.Error("a lock that was not renewed did not expire")
	}
	if n.lock("two", 0) || !n.lock("one", locks.DurationMillis) {
		t.Error("an unlocked queue could not be locked again")
	}
	clock, locks := n.members[l].Locks().Save()
	if again, _ := n.members[n.leader()].Locks().Save(); again != clock || len(locks) != 1 || locks[0].Client != "one" {
		t.Errorf("the restarted replica has locks %v at %d; the leader's clock is %d", locks, clock, again)
	}
}

// A client may unlock its queues and lock them again without waiting for the unlock. The lock must not be confirmed
// from the old state, because the pending unlock would then release it.
func TestLockWaitsForInFlightUnlock(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	n.awaitLeader()
	n.lock("one", locks.DurationMillis)
	m := n.members[n.leader()]
	if !m.LocksUpToDate(locks.FreshMillis, "g", "one", lockedQueues) {
		t.Fatal("renewing a fresh lock requires a log record")
	}
	m.Command(entry.KindQueueLocks, m.LockBody(0, "g", "one", lockedQueues))
	if m.LocksUpToDate(locks.FreshMillis, "g", "one", lockedQueues) {
		t.Error("the lock was confirmed while an unlock was in flight")
	}
	n.run(2)
	if m.guarded.locking.Load() != 0 {
		t.Errorf("%d lock commands are still counted as in flight", m.guarded.locking.Load())
	}
}

package shard

import (
	"context"
	"encoding/json"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
)

// Lock acquires or renews queue locks for a client of the ordered consumer group name, and returns
// the queues that the client now holds. Locks are stored in the log, so a failover neither loses
// nor duplicates them. If each lock is still fresh or held by another client, Lock needs only a
// read barrier and writes nothing.
func (s *Shard) Lock(ctx context.Context, name, client string, queues []locks.Queue) ([]locks.Queue, error) {
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	if !s.LocksUpToDate(locks.FreshMillis, name, client, queues) {
		if err := s.Do(ctx, entry.KindQueueLocks, s.LockBody(locks.DurationMillis, name, client, queues)); err != nil {
			return nil, err
		}
	}
	return s.locks.Held(s.LockNow(), name, client, queues), nil
}

// LocksUpToDate reports whether a lock request can be answered without writing a record. The caller
// must have passed a read barrier. It returns false while any lock command is in flight, because
// that could be an unlock from the same client, which need not wait for the response.
func (s *Shard) LocksUpToDate(fresh int64, name, client string, queues []locks.Queue) bool {
	return s.guarded.locking.Load() == 0 && s.locks.UpToDate(s.LockNow(), fresh, name, client, queues)
}

func (s *guardedProposals) noteCommand(c command) {
	if c.kind == entry.KindQueueLocks {
		s.locking.Add(1)
	}
}

func (s *guardedProposals) completeCommand(c command, err error) {
	if c.kind == entry.KindQueueLocks {
		s.locking.Add(-1)
	}
	c.done <- err
}

// Unlock releases the client's locks on queues.
func (s *Shard) Unlock(ctx context.Context, name, client string, queues []locks.Queue) error {
	return s.Do(ctx, entry.KindQueueLocks, s.LockBody(0, name, client, queues))
}

// LockBody returns the body of a command that locks queues for millis milliseconds. Zero unlocks them.
func (s *Shard) LockBody(millis int64, name, client string, queues []locks.Queue) []byte {
	b, err := json.Marshal(locks.Record{Now: s.LockNow(), For: millis, Group: name, Client: client, Queues: queues})
	if err != nil { // cannot happen: the record has only strings and numbers
		panic(err)
	}
	return b
}

// LockNow returns the lock clock, in milliseconds. It is meaningful only on the leader.
func (s *Shard) LockNow() int64 { return s.guarded.lockTime() }

func (s *guardedProposals) lockTime() int64 { return max(s.lockNow.Load(), s.locks.Clock()) }

// Locks returns the applied queue locks.
func (s *Shard) Locks() *locks.Table { return s.locks }

// advanceLockClock is called on each tick. Lock time is measured in leader ticks, which never run
// faster than real time and are unaffected by changes to the system clock. It stands still while
// there is no leader.
func (s *guardedProposals) advanceLockClock() {
	if s.leaderTerm != 0 {
		s.lockNow.Store(s.lockTime() + TickInterval.Milliseconds())
	}
}

// resumeLockClock continues the lock clock from the latest record when this replica becomes the leader.
func (s *guardedProposals) resumeLockClock() {
	if s.opts.Bug.Is(inject.ForgetLocks) {
		s.locks.Reset()
	}
	s.lockNow.Store(s.locks.Clock())
}

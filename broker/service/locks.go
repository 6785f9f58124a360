package service

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/locks"
)

// Each cohort of a group reads all queues (ADR 48), and an ordered consumer reads only those that it has locked. If a member of another
// cohort has a queue's lock, a client therefore gets its cohort's side lock instead. Package share keeps the order between the two.

// sideLock returns the name under which a cohort locks q beside another.
func sideLock(q locks.Queue, c *group.Cohort) locks.Queue {
	q.Broker = fmt.Sprintf("%s\x00%08x", q.Broker, crc32.ChecksumIEEE([]byte(c.Key)))
	return q
}

// LockQueues locks or renews, for a client of a consumer group, those queues that no other client with the same subscriptions holds.
// It returns the ones that the client now holds.
func (s *Service) LockQueues(ctx context.Context, name, client string, queues []locks.Queue) ([]locks.Queue, *core.Error) {
	members := s.store.Membership()
	if members.IsSplit(name) {
		defer s.groupLocking.lock(name)() // two members of a cohort must not take one kind of lock each
	}
	names, cohorts := queues, members.Cohorts(name)
	if own := cohorts.Of(client); own != nil {
		names = s.lockNames(name, client, cohorts, own, queues)
	}
	held, err := s.store.Shard.Lock(ctx, name, client, names)
	for i := range held {
		held[i].Broker, _, _ = strings.Cut(held[i].Broker, "\x00")
	}
	return held, s.store.Reject(err)
}

// lockNames returns the locks that a client needs for queues.
func (s *Service) lockNames(name, client string, cohorts *group.Cohorts, own *group.Cohort, queues []locks.Queue) (names []locks.Queue) {
	now := s.store.Shard.LockNow()
	for _, q := range queues {
		side := sideLock(q, own)
		holder, sideHolder := s.store.Locks.Holder(now, name, q), s.store.Locks.Holder(now, name, side)
		isOthers := holder != "" && holder != client
		ofHolder := cohorts.Of(holder)
		switch {
		case sideHolder != "" && sideHolder != client && holder != client: // a sibling has the queue
		case isOthers && (sideHolder == client || ofHolder != nil && ofHolder != own):
			names = append(names, side)
		default:
			names = append(names, q)
		}
	}
	return names
}

// UnlockQueues releases the client's locks on the given queues.
func (s *Service) UnlockQueues(ctx context.Context, name, client string, queues []locks.Queue) *core.Error {
	names := slices.Clone(queues)
	if own := s.store.Membership().Cohorts(name).Of(client); own != nil {
		for _, q := range queues {
			if side := sideLock(q, own); s.store.Locks.Holder(s.store.Shard.LockNow(), name, side) == client {
				names = append(names, side)
			}
		}
	}
	return s.store.Reject(s.store.Shard.Unlock(ctx, name, client, names))
}

// hasLock reports whether a client holds a lock of any kind on q.
func (s *Offsets) hasLock(q *sharedQueue, client string) bool {
	return slices.ContainsFunc(s.store.Locks.Of(s.store.Shard.LockNow(), q.key.Group, client), func(held locks.Queue) bool {
		return held.Topic == q.key.Topic && held.QueueID == q.key.QueueID
	})
}

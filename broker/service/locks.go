package service

import (
	"context"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/locks"
)

// LockQueues locks or renews, for a client of a consumer group, those queues that no other client
// holds. It returns the ones that the client now holds.
func (s *Service) LockQueues(ctx context.Context, name, client string, queues []locks.Queue) ([]locks.Queue,
	*core.Error) {
	held, err := s.store.Shard.Lock(ctx, name, client, queues)
	return held, s.store.Reject(err)
}

// UnlockQueues releases the client's locks on the given queues.
func (s *Service) UnlockQueues(ctx context.Context, name, client string, queues []locks.Queue) *core.Error {
	return s.store.Reject(s.store.Shard.Unlock(ctx, name, client, queues))
}

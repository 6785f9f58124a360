package service

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
)

// MarkHandled records that a group's dead letters at the given offsets need no resend, so that they are no longer unfinished work.
// It marks all or none. Offsets that have been deleted or marked before are ignored.
func (s *DeadLetters) MarkHandled(ctx context.Context, group string, offsets []int64) *core.Error {
	if rejection := s.store.LeaderOnly(); rejection != nil {
		return rejection
	}
	if _, ok := s.store.Catalog.Group(group); !ok {
		return groupMissing(group)
	}
	if len(offsets) == 0 || len(offsets) > inspect.MaxMarked {
		return core.Reject(core.CodeInvalidParameter, "%d offsets: must be from 1 to %d", len(offsets), inspect.MaxMarked)
	}
	q, end := s.queue(group), int64(0)
	if q != nil {
		_, end, _ = q.Bounds()
	}
	for _, offset := range offsets {
		if offset < 0 || offset >= end { // the mark would apply to a future dead letter
			return core.Reject(core.CodeInvalidParameter, "group %s has no dead letter at offset %d; nothing was marked", group, offset)
		}
	}
	err := s.store.Await(ctx, &shard.Batch{Proposal: s.store.Shard.HandleProposal(q, offsets...)})
	if errors.Is(err, shard.ErrHandled) {
		return nil
	}
	return s.store.Reject(err)
}

package call

import (
	"context"

	"github.com/contrailmq/contrail/tracing/trail"
)

// IDHasher implements trail.BusinessIDs.
func (NoTrail) IDHasher() *trail.IDHasher { return nil }

// Unindexed implements trail.BusinessIDs.
func (NoTrail) Unindexed(context.Context, string, int64, int64) ([]trail.UnindexedRange, error) {
	return nil, nil
}

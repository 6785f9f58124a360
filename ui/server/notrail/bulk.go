package notrail

import (
	"context"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Gather returns ErrNoTrail.
func (NoTrail) Gather(context.Context, int64, int64, []trail.Chosen, trail.GatherVisitor) error {
	return ErrNoTrail
}

// CountStored returns ErrNoTrail.
func (NoTrail) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, ErrNoTrail
}

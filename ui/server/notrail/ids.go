package notrail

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

// CountByField implements trail.IDLookups.
func (NoTrail) CountByField(context.Context, trail.Query) ([]trail.FieldCount, error) {
	return nil, nil
}

// WithIDs implements trail.IDLookups.
func (NoTrail) WithIDs(context.Context, trail.LedgerQuery, []string, func(value, field string, m *trail.Message) error) error {
	return nil
}

// IDShapes implements trail.IDLookups.
func (NoTrail) IDShapes(context.Context, trail.LedgerQuery) ([]trail.IDShape, error) { return nil, nil }

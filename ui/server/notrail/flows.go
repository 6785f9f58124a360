package notrail

import (
	"context"

	"github.com/contrailmq/contrail/tracing/trail"
)

// SampleIDs implements trail.Flows.
func (NoTrail) SampleIDs(context.Context, trail.IDSample, func(*trail.Message) error) error {
	return ErrNoTrail
}

// ScanKeys implements trail.Flows.
func (NoTrail) ScanKeys(context.Context, int64, int64, []string, func(*trail.Message)) error {
	return ErrNoTrail
}

// StepShapes implements trail.Flows.
func (NoTrail) StepShapes(context.Context, int64, int64, []string, func(*trail.StepShape)) error {
	return ErrNoTrail
}

// Redeliveries implements trail.Flows.
func (NoTrail) Redeliveries(context.Context, int64, int64, []string, func(*trail.Message)) error {
	return ErrNoTrail
}

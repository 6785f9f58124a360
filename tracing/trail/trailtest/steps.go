// Package trailtest helps tests to stand in for the trail.
package trailtest

import (
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// ScanSteps implements trail.Flows.ScanSteps for a list of messages.
func ScanSteps(all []trail.Message, q trail.StepScan, visit func(*trail.Message) error) error {
	var m trail.Message // reused, as by the store
	for i := range all {
		m = all[i]
		inRange := q.FromMicros <= m.AppendedMicros && m.AppendedMicros < q.ToMicros
		inSteps := slices.ContainsFunc(q.Steps, func(step trail.FlowStep) bool { return step.Has(&m) })
		isListed := len(q.Among) == 0 || slices.Contains(q.Among, m.TraceIn) ||
			slices.ContainsFunc(m.Keys, func(key string) bool { return slices.Contains(q.Among, key) })
		if !inRange || !inSteps || !isListed || m.Hidden() && !q.Undelivered {
			continue
		}
		if !q.WithIDs {
			m.IDs = trail.IDSet{}
		}
		if err := visit(&m); err != nil {
			return err
		}
	}
	return nil
}

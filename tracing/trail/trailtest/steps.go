// Package trailtest helps tests to fake the trail.
package trailtest

import (
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// ScanSteps implements trail.Flows.ScanSteps for a list of messages.
func ScanSteps(all []trail.Message, q trail.StepScan, visit func(*trail.Message) error) error {
	among := map[string]bool{}
	for _, key := range q.Among {
		among[key] = true
	}
	isSelected := func(m *trail.Message) bool {
		inRange := q.FromMicros <= m.AppendedMicros && m.AppendedMicros < q.ToMicros
		if !inRange || m.Hidden() && !q.Undelivered || !slices.ContainsFunc(q.Steps, func(step trail.FlowStep) bool { return step.Has(m) }) {
			return false
		}
		return len(among) == 0 || among[m.TraceIn] || slices.ContainsFunc(m.Keys, func(key string) bool { return among[key] })
	}
	var m trail.Message // reused, as by the store
	for i := range all {
		if !isSelected(&all[i]) {
			continue
		}
		if m = all[i]; !q.WithIDs {
			m.IDs = trail.IDSet{}
		}
		if err := visit(&m); err != nil {
			return err
		}
	}
	return nil
}

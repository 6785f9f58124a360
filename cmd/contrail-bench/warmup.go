package main

import (
	"context"
	"slices"
	"time"
)

// A warmUp is the load that a system gets before it is measured.
type warmUp struct {
	period      time.Duration
	untilStable bool // repeat the period until the CPU time per message stops falling
}

const (
	// A figure has stopped falling if none of the last stablePeriods periods was more than stableWithin below the lowest
	// earlier one. A single period is not enough, because the machine's noise can hide that a JVM is still compiling.
	stablePeriods = 2
	stableWithin  = 0.05

	maxWarmUpPeriods = 20

	// minJVMPeriod is the shortest period of a JVM's first warm-up. Shorter ones are so noisy that it would end too early.
	minJVMPeriod = 15 * time.Second
)

// warmUp runs the warm-up, and returns the CPU time per message of each of its periods.
func (r *topicRun) warmUp(ctx context.Context, w warmUp) (costs []float64, err error) {
	for len(costs) < maxWarmUpPeriods {
		m, err := r.period(ctx, w.period)
		if err != nil {
			return nil, err
		}
		costs = append(costs, m.perMessage(m.cpu))
		if !w.untilStable || stoppedFalling(costs) {
			break
		}
	}
	return costs, nil
}

func stoppedFalling(costs []float64) bool {
	if len(costs) <= stablePeriods {
		return false
	}
	earlier, latest := costs[:len(costs)-stablePeriods], costs[len(costs)-stablePeriods:]
	return slices.Min(latest) >= slices.Min(earlier)*(1-stableWithin)
}

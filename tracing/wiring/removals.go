package wiring

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// removals returns the broker groups that were removed, ordered by name.
func (t *Trail) removals() (all trail.Removals) {
	for name, r := range t.Groups.Topology().Retired {
		if r.Removed {
			all = append(all, trail.Removal{Broker: name, RetiredMicros: r.Since * 1000, AtMicros: r.RemovedAt * 1000,
				Forced: r.Forced && !r.Harmless, Version: r.FromVersion, Remains: (*trail.Remains)(r.Remains)})
		}
	}
	slices.SortFunc(all, func(a, b trail.Removal) int { return strings.Compare(a.Broker, b.Broker) })
	return all
}

// Finish implements change.Options.FinishTrail. It does nothing if the trail is off.
func (t *Trail) Finish(ctx context.Context, group string, version uint64, frozen bool) error {
	switch set := t.shared.Load(); {
	case set != nil:
		return set.Finish(ctx, group, version, frozen)
	case !t.Groups.Started.Load():
		return errors.New("the node is still starting")
	}
	return nil
}

// Drop stops shipping a broker group that was removed.
func (t *Trail) Drop(ctx context.Context, group string) {
	if t.set != nil {
		t.set.Drop(ctx, group, t.Groups.Topology().Retired[group].FromVersion)
	}
}

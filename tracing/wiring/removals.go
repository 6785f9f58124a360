package wiring

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// removals returns the broker groups that were removed, ordered by name.
func (t *Trail) removals() (all trail.Removals) {
	for name, r := range t.Groups.Topology().Retired {
		if r.Removed {
			all = append(all, trail.Removal{Broker: name, RetiredMicros: r.Since * 1000, AtMicros: r.RemovedAt * 1000, Forced: r.Forced})
		}
	}
	slices.SortFunc(all, func(a, b trail.Removal) int { return strings.Compare(a.Broker, b.Broker) })
	return all
}

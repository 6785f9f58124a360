package topology

import (
	"fmt"
	"slices"
)

// CheckMetaGroup returns an error if a node's configuration has gained a broker group that would take the place of the meta group. The
// node would then start without the cluster's users and rules. configured is sorted, and hasLog reports whether the node has opened or
// restored a group before.
func (p Topology) CheckMetaGroup(configured []string, hasLog func(group string) bool) error {
	isEstablished := func(name string) bool {
		_, added := p.Group(name)
		return hasLog(name) && !added && !p.Retired[name].Removed
	}
	meta := slices.IndexFunc(configured, isEstablished)
	if meta <= 0 { // it is still the first, or the node is new
		return nil
	}
	return fmt.Errorf("broker group %s stores the cluster's topology, users and rules, so its name must sort first in the configuration; "+
		"leave %s out of replication.nodes[].brokers, and create broker groups with contrail cluster add-group", configured[meta], configured[0])
}

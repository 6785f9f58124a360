package topology

import (
	"maps"
	"slices"
)

// The topology is stored as an attribute of a topic in the meta group.
const (
	Topic     = "rmq_sys_CONTRAIL_PLAN"
	Attribute = "plan"
)

// Restored returns the topology with which a cluster starts that is restored from a backup. Retired and removed broker
// groups stay so. Drains, preferred leaders and addresses refer to the old nodes, and are dropped. An added group that the
// new configuration does not list remains an added group, with a replica on each of members. The result is the zero
// Topology if nothing is left.
func (p Topology) Restored(configured []string, members []uint64) Topology {
	var n Topology
	if len(p.Retired) > 0 {
		n.Retired, n.LastDiscard = maps.Clone(p.Retired), p.LastDiscard
	}
	for _, g := range p.Groups {
		if !slices.Contains(configured, g.Name) {
			n.Groups = append(n.Groups, Group{Name: g.Name, InitialMembers: members, Addrs: map[uint64]string{}, AddedAt: g.AddedAt, Done: true})
		}
	}
	if len(n.Retired) > 0 || len(n.Groups) > 0 {
		n.Version = p.Version
	}
	return n
}

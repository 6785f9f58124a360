package topology

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/hostport"
)

// Limits on broker groups.
const (
	GroupsMax = 64  // broker groups per cluster
	NameMax   = 100 // bytes in a group's name, which becomes part of system topic names
)

// Topology is the cluster's agreed layout. It is immutable: each change returns a copy with the
// next version.
type Topology struct {
	Version uint64                `json:"version"`
	Groups  []Group               `json:"groups,omitempty"`
	Leaders map[string]uint64     `json:"leaders,omitempty"` // Preferred leader's node ID, by broker group.
	Drained map[uint64]Drain      `json:"drained,omitempty"`
	Retired map[string]Retirement `json:"retired,omitempty"` // By broker group, whether added or configured.
	// LastDiscard is committed with a removal, so that the list survives the node that requested it.
	LastDiscard *Discard `json:"lastDiscard,omitempty"`
}

// Group is a broker group that was added to the running cluster.
type Group struct {
	Name           string            `json:"name"`
	InitialMembers []uint64          `json:"founders"`
	Addrs          map[uint64]string `json:"addrs"` // Address that clients connect to, by node ID.
	AddedAt        int64             `json:"addedAt"`
	Done           bool              `json:"done"` // Whether all initial members have joined.
}

// Drain is a request that a node lead no broker group.
type Drain struct {
	Since int64  `json:"since"`
	By    uint64 `json:"by,omitempty"` // Node that takes over the drained node's replicas; 0 if they stay.
	Done  bool   `json:"done"`         // Whether the node has given up all leaderships and, if requested, its replicas.
}

// Cluster is the static configuration that changes are validated against.
type Cluster struct {
	Nodes  []uint64
	Groups []string // broker groups in the configuration file
}

// Parse decodes the output of Encode.
func Parse(b []byte) (Topology, error) {
	var p Topology
	if err := json.Unmarshal(b, &p); err != nil {
		return p, fmt.Errorf("decode cluster topology: %w", err)
	}
	return p, nil
}

// Encode returns the topology as JSON.
func (p Topology) Encode() []byte {
	b, _ := json.Marshal(p) // cannot fail for these types
	return b
}

// Group returns the added broker group with the given name.
func (p Topology) Group(name string) (Group, bool) {
	i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Name == name })
	if i < 0 {
		return Group{}, false
	}
	return p.Groups[i], true
}

// next returns a copy of p with the next version.
func (p Topology) next() Topology {
	p.Version++
	p.Groups = slices.Clone(p.Groups)
	p.Retired = maps.Clone(p.Retired)
	p.Leaders, p.Drained = maps.Clone(p.Leaders), maps.Clone(p.Drained)
	return p
}

// AddGroup returns the topology with g added and one of its initial members as its preferred leader. Adding a group
// again with the same initial members, in the same order, changes nothing, so the command can be retried.
func (p Topology) AddGroup(c Cluster, g Group) (Topology, error) {
	if err := CheckName(g.Name); err != nil {
		return p, err
	}
	if p.Retired[g.Name].Removed {
		return p, fmt.Errorf("broker group %s was removed; choose another name, because clients and the trail remember its offsets", g.Name)
	}
	if slices.Contains(c.Groups, g.Name) {
		return p, fmt.Errorf("broker group %s already exists in the configuration: %v", g.Name, c.Groups)
	}
	if err := CheckInitialMembers(c, g.InitialMembers); err != nil {
		return p, err
	}
	if old, ok := p.Group(g.Name); ok {
		if slices.Equal(old.InitialMembers, g.InitialMembers) {
			return p, nil
		}
		return p, fmt.Errorf("broker group %s already exists, with initial members %v", g.Name, old.InitialMembers)
	}
	if n := len(c.Groups) + len(p.Groups); n >= GroupsMax {
		return p, fmt.Errorf("cannot add broker group %s: the cluster already has the maximum of %d", g.Name, n)
	}
	for _, id := range c.Nodes {
		if err := p.CheckAddr(g.Name, id, g.Addrs[id]); err != nil {
			return p, fmt.Errorf("broker group %s: node %d: %w", g.Name, id, err)
		}
	}
	n := p.next()
	n.Groups = append(n.Groups, g)
	return n.lead(g.Name, g.InitialMembers[(len(c.Groups)+len(p.Groups))%len(g.InitialMembers)]), nil
}

// CheckAddr returns an error if addr is not a valid address for a node's port of group, or if another added group has it.
// Trying to listen would not show that, because the other group may not have started yet.
func (p Topology) CheckAddr(group string, node uint64, addr string) error {
	for _, g := range p.Groups {
		for id, used := range g.Addrs {
			samePort := id == node && hostport.Overlap(hostport.Listen(used), hostport.Listen(addr))
			if g.Name != group && (used == addr || samePort) {
				return fmt.Errorf("address %s belongs to broker group %s on node %d", addr, g.Name, id)
			}
		}
	}
	return hostport.Check(addr)
}

// CheckName returns an error if name is not a valid broker group name.
func CheckName(name string) error {
	for _, r := range name {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_') {
			return fmt.Errorf("invalid broker group name %.100q: must contain only letters, digits, - and _", name)
		}
	}
	if name == "" || len(name) > NameMax {
		return fmt.Errorf("invalid broker group name %.100q: has %d bytes, must have 1 to %d", name, len(name), NameMax)
	}
	return nil
}

// CheckInitialMembers returns an error unless nodes is a non-empty list of distinct nodes of the cluster.
func CheckInitialMembers(c Cluster, nodes []uint64) error {
	if len(nodes) == 0 {
		return fmt.Errorf("no nodes given; the cluster has nodes %v", c.Nodes)
	}
	for i, id := range nodes {
		if !slices.Contains(c.Nodes, id) {
			return fmt.Errorf("node %d is not in the cluster, which has nodes %v", id, c.Nodes)
		}
		if slices.Contains(nodes[:i], id) {
			return fmt.Errorf("node %d is listed twice", id)
		}
	}
	return nil
}

// SetAddr returns the topology with a new client address for one node of an added group. It is
// needed when a node joins or moves after the group was added.
func (p Topology) SetAddr(c Cluster, group string, node uint64, addr string) (Topology, error) {
	i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 {
		return p, fmt.Errorf("broker group %q was not added to this cluster", group)
	}
	if !slices.Contains(c.Nodes, node) {
		return p, fmt.Errorf("node %d is not in the cluster, which has nodes %v", node, c.Nodes)
	}
	if err := p.CheckAddr(group, node, addr); err != nil {
		return p, fmt.Errorf("broker group %s: node %d: %w", group, node, err)
	}
	if p.Groups[i].Addrs[node] == addr {
		return p, nil
	}
	n := p.next()
	n.Groups[i].Addrs = maps.Clone(n.Groups[i].Addrs)
	n.Groups[i].Addrs[node] = addr
	return n, nil
}

// Lead returns the topology with node as the preferred leader of group.
func (p Topology) Lead(c Cluster, group string, node uint64) (Topology, error) {
	if _, added := p.Group(group); !added && !slices.Contains(c.Groups, group) {
		return p, fmt.Errorf("broker group %q is not in this cluster; it has %s", group, strings.Join(c.Groups, ", "))
	}
	if !slices.Contains(c.Nodes, node) {
		return p, fmt.Errorf("node %d is not in the cluster, which has nodes %v", node, c.Nodes)
	}
	if _, drained := p.Drained[node]; drained {
		return p, fmt.Errorf("node %d is drained and cannot lead: undrain it first", node)
	}
	if p.Leaders[group] == node {
		return p, nil
	}
	return p.next().lead(group, node), nil
}

func (p Topology) lead(group string, node uint64) Topology {
	if p.Leaders == nil {
		p.Leaders = map[string]uint64{}
	}
	p.Leaders[group] = node
	return p
}

// Drain returns the topology with node drained. If by is not 0, that node takes over its replicas.
func (p Topology) Drain(c Cluster, node, by uint64, now int64) (Topology, error) {
	for _, id := range []uint64{node, by} {
		if !slices.Contains(c.Nodes, id) && (id != by || by != 0) {
			return p, fmt.Errorf("node %d is not in the cluster, which has nodes %v", id, c.Nodes)
		}
	}
	if node == by {
		return p, fmt.Errorf("node %d cannot take over its own replicas", node)
	}
	if _, drained := p.Drained[by]; drained {
		return p, fmt.Errorf("node %d is drained and cannot take over the replicas of node %d", by, node)
	}
	old, drained := p.Drained[node]
	if drained && old.By == by {
		return p, nil
	}
	// Drained may still list nodes that have left the cluster.
	othersCanLead := slices.ContainsFunc(c.Nodes, func(id uint64) bool {
		_, drained := p.Drained[id]
		return id != node && !drained
	})
	if !drained && !othersCanLead {
		return p, fmt.Errorf("cannot drain node %d: it is the last undrained node of %v", node, c.Nodes)
	}
	n := p.next()
	if n.Drained == nil {
		n.Drained = map[uint64]Drain{}
	}
	n.Drained[node] = Drain{Since: now, By: by}
	return n, nil
}

// Replacement returns the node that takes over a node's replicas, or 0 if they stay. If the replacement is being replaced too, that
// is the last node of the chain. Drain rules out a cycle.
func (p Topology) Replacement(node uint64) (by uint64) {
	for range p.Drained {
		if node = p.Drained[node].By; node == 0 {
			break
		}
		by = node
	}
	return by
}

// Undrain returns the topology in which node may lead again.
func (p Topology) Undrain(c Cluster, node uint64) (Topology, error) {
	if !slices.Contains(c.Nodes, node) {
		return p, fmt.Errorf("node %d is not in the cluster, which has nodes %v", node, c.Nodes)
	}
	if _, drained := p.Drained[node]; !drained {
		return p, nil
	}
	n := p.next()
	delete(n.Drained, node)
	return n, nil
}

// GroupDone returns the topology with the addition of a group marked as complete.
func (p Topology) GroupDone(name string) Topology {
	n := p.next()
	for i := range n.Groups {
		if n.Groups[i].Name == name {
			n.Groups[i].Done = true
		}
	}
	return n
}

// DrainDone returns the topology with a node's drain marked as complete.
func (p Topology) DrainDone(node uint64) Topology {
	n := p.next()
	if d, ok := n.Drained[node]; ok {
		d.Done = true
		n.Drained[node] = d
	}
	return n
}

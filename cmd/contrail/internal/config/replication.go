package config

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/cluster/groups"
)

// Replication lists the nodes of a cluster. It is the same on every node, except for ID and TLS.
type Replication struct {
	ID uint64 `yaml:"id"` // this node
	// Key authenticates nodes to each other, and encrypts their traffic. It may be empty only on loopback.
	Key     string `yaml:"key"`
	KeyFile string `yaml:"keyFile"` // alternative to Key
	// SecondaryKey is accepted in addition to Key while the key is rotated.
	SecondaryKey     string            `yaml:"secondaryKey"`
	SecondaryKeyFile string            `yaml:"secondaryKeyFile"` // alternative to SecondaryKey
	Nodes            []ReplicationNode `yaml:"nodes"`
	// Leaders maps broker groups to their preferred leaders. By default, leaders are spread over the nodes.
	Leaders map[string]uint64 `yaml:"leaders"`
	// Founders lists the cluster's initial members, by default all nodes. The others are added by membership changes.
	Founders []uint64 `yaml:"founders"`

	TLS ReplicationTLS `yaml:"tls"`

	loadedKeys *Keys // see LoadKeys
}

type ReplicationNode struct {
	ID         uint64 `yaml:"id"`
	Name       string `yaml:"name"`       // its name in the trail; node-ID by default
	Listen     string `yaml:"listen"`     // host:port for traffic between nodes
	NameServer string `yaml:"nameServer"` // host:port of its name server
	// GRPC is the host:port that gRPC clients dial. Empty disables gRPC on this node.
	GRPC    string            `yaml:"grpc"`
	Brokers map[string]string `yaml:"brokers"` // host:port that clients dial, by broker group
}

const maxNodes = 9

func (r *Replication) On() bool { return len(r.Nodes) > 0 }

// Node returns a node's entry, or nil.
func (r *Replication) Node(id uint64) *ReplicationNode {
	for i := range r.Nodes {
		if r.Nodes[i].ID == id {
			return &r.Nodes[i]
		}
	}
	return nil
}

// Groups returns the sorted names of the broker groups.
func (r *Replication) Groups() []string {
	var names []string
	for name := range r.Nodes[0].Brokers {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// InitialMembers returns the nodes on which every broker group is first created.
func (r *Replication) InitialMembers() []uint64 {
	if len(r.Founders) == 0 {
		return r.IDs()
	}
	ids := slices.Clone(r.Founders)
	slices.Sort(ids)
	return ids
}

func (r *Replication) IDs() (ids []uint64) {
	for _, n := range r.Nodes {
		ids = append(ids, n.ID)
	}
	slices.Sort(ids)
	return ids
}

// Preferred returns the preferred leader of a broker group.
func (r *Replication) Preferred(group string) uint64 {
	if id, ok := r.Leaders[group]; ok {
		return id
	}
	ids := r.InitialMembers()
	return ids[max(0, slices.Index(r.Groups(), group))%len(ids)]
}

func (r *Replication) check() error {
	if !r.On() {
		return nil
	}
	if n := len(r.Nodes); n > maxNodes {
		return fmt.Errorf("replication.nodes has %d nodes: the limit is %d", n, maxNodes)
	}
	if r.Node(r.ID) == nil {
		return fmt.Errorf("invalid replication.id %d: must be one of replication.nodes %v", r.ID, r.IDs())
	}
	if err := r.checkKeys(); err != nil {
		return err
	}
	seen := map[uint64]bool{}
	for _, n := range r.Nodes {
		if n.ID == 0 || seen[n.ID] {
			return fmt.Errorf("replication.nodes: invalid id %d: must be unique and at least 1", n.ID)
		}
		seen[n.ID] = true
		if err := r.checkNode(&n); err != nil {
			return err
		}
	}
	for _, id := range r.Founders {
		if r.Node(id) == nil {
			return fmt.Errorf("replication.founders: node %d is not one of replication.nodes %v", id, r.IDs())
		}
	}
	for group, id := range r.Leaders {
		if r.Node(id) == nil || !slices.Contains(r.Groups(), group) {
			return fmt.Errorf("replication.leaders: invalid entry %s: %d: the broker groups are %v and the nodes are %v", group, id, r.Groups(),
				r.IDs())
		}
	}
	return nil
}

func (r *Replication) checkNode(n *ReplicationNode) error {
	if len(n.Brokers) == 0 {
		return fmt.Errorf("replication.nodes: node %d has no brokers; every node must list all broker groups",
			n.ID)
	}
	for _, group := range r.Groups() {
		if _, ok := n.Brokers[group]; !ok || len(n.Brokers) != len(r.Groups()) {
			return fmt.Errorf("replication.nodes: nodes %d and %d list different broker groups; every node must list all of them",
				n.ID, r.Nodes[0].ID)
		}
		if strings.ContainsAny(group, "/\\ \t\n\x00@") || group == "" {
			return fmt.Errorf("replication.nodes: invalid broker group %q: use only letters, digits, - and _", group)
		}
	}
	addrs := map[string]string{"listen": n.Listen, "nameServer": n.NameServer}
	for group, addr := range n.Brokers {
		addrs["brokers."+group] = addr
	}
	if n.GRPC != "" {
		if _, _, err := net.SplitHostPort(n.GRPC); err != nil {
			return fmt.Errorf("replication.nodes: node %d: grpc: %q is not host:port", n.ID, n.GRPC)
		}
	}
	for field, addr := range addrs {
		if err := hostport.Check(addr); err != nil {
			return fmt.Errorf("replication.nodes: node %d: %s: %w", n.ID, field, err)
		}
	}
	return nil
}

// NodeName returns a node's name in the trail.
func (r *Replication) NodeName(id uint64) string {
	if n := r.Node(id); n != nil && n.Name != "" {
		return n.Name
	}
	return fmt.Sprintf("node-%d", id)
}

// TrailNode returns the node whose embedded engine stores the trail, or 0 on a single node.
func (c *Config) TrailNode() uint64 {
	if c.Trail.Node != 0 || !c.Replication.On() {
		return c.Trail.Node
	}
	return c.Replication.InitialMembers()[0]
}

// ApplyNodeEntry derives this node's name and its name server and trail settings from replication.nodes.
func (c *Config) ApplyNodeEntry() {
	r := &c.Replication
	if !r.On() {
		return
	}
	n := r.Node(r.ID)
	c.Node = r.NodeName(r.ID)
	c.Trail.Node = c.TrailNode()
	c.NameServer.Listen = hostport.Listen(n.NameServer)
	for _, other := range r.Nodes {
		if other.ID != r.ID {
			c.NameServer.Addresses = append(c.NameServer.Addresses, other.NameServer)
		}
	}
}

// Layout returns the cluster's nodes as the broker needs them.
func (c *Config) Layout() groups.Layout {
	r := &c.Replication
	l := groups.Layout{Self: r.ID, Name: c.Node}
	for _, n := range r.Nodes {
		l.Nodes = append(l.Nodes, groups.Node{ID: n.ID, Name: r.NodeName(n.ID), Listen: n.Listen, GRPC: n.GRPC, Brokers: n.Brokers})
	}
	return l
}

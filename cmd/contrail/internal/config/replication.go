package config

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/hostport"
)

// Replication says which nodes form the cluster, the same on every one of them but for id. Each broker group has a
// member on every node.
type Replication struct {
	ID uint64 `yaml:"id"` // this node
	// cluster key, which nodes prove to each other; may be empty on loopback only
	Key     string            `yaml:"key"`
	KeyFile string            `yaml:"keyFile"` // or a file that holds it
	Nodes   []ReplicationNode `yaml:"nodes"`
	// which node shall lead a broker group when it can; by default they are spread
	Leaders map[string]uint64 `yaml:"leaders"`
	// Founders are the nodes with which the cluster began; the others join broker groups by a change of members.
	// Absent: all.
	Founders []uint64 `yaml:"founders"`

	loadedKey []byte // see LoadKey
}

type ReplicationNode struct {
	ID         uint64 `yaml:"id"`
	Name       string `yaml:"name"`       // its `node`, for the trail; by default node-ID
	Listen     string `yaml:"listen"`     // ip:port or name:port for the other nodes
	NameServer string `yaml:"nameServer"` // likewise
	// host:port that gRPC clients dial; absent: this node has no such port
	GRPC    string            `yaml:"grpc"`
	Brokers map[string]string `yaml:"brokers"` // broker group: ip:port or name:port that clients dial
}

const nodesMax = 9

func (r *Replication) On() bool { return len(r.Nodes) > 0 }

// Node gives a node's entry, or nil.
func (r *Replication) Node(id uint64) *ReplicationNode {
	for i := range r.Nodes {
		if r.Nodes[i].ID == id {
			return &r.Nodes[i]
		}
	}
	return nil
}

// Groups are the broker groups by name.
func (r *Replication) Groups() []string {
	var names []string
	for name := range r.Nodes[0].Brokers {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// InitialMembers are the members of every broker group at its very first start.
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

// Preferred is the node that shall lead a group.
func (r *Replication) Preferred(group string) uint64 {
	if id, ok := r.Leaders[group]; ok {
		return id
	}
	ids := r.InitialMembers()
	return ids[max(0, slices.Index(r.Groups(), group))%len(ids)]
}

// LoadKey reads the cluster key and keeps it for later calls of ClusterKey, because a pipe can be read only once.
func (r *Replication) LoadKey() (err error) {
	r.loadedKey, err = r.ClusterKey()
	return err
}

// ClusterKey returns the cluster key. Unlike ReadSecret it keeps a byte order mark: stored user secrets are encrypted
// with the key as earlier releases read it.
func (r *Replication) ClusterKey() ([]byte, error) {
	if r.loadedKey != nil {
		return r.loadedKey, nil
	}
	if r.KeyFile == "" {
		return []byte(r.Key), nil
	}
	b, err := os.ReadFile(r.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("replication.keyFile: %w", err)
	}
	key := strings.TrimSpace(string(b))
	if key == "" {
		return nil, fmt.Errorf("replication.keyFile: %s is empty", r.KeyFile)
	}
	return []byte(key), nil
}

// check names the field, its value and what is possible.
func (r *Replication) check() error {
	if !r.On() {
		return nil
	}
	if n := len(r.Nodes); n > nodesMax {
		return fmt.Errorf("replication.nodes: %d; at most %d are possible", n, nodesMax)
	}
	if r.Node(r.ID) == nil {
		return fmt.Errorf("replication.id: %d; replication.nodes has %v", r.ID, r.IDs())
	}
	if r.Key != "" && r.KeyFile != "" {
		return errors.New("replication: key and keyFile are both set; one is possible")
	}
	seen := map[uint64]bool{}
	for _, n := range r.Nodes {
		if n.ID == 0 || seen[n.ID] {
			return fmt.Errorf("replication.nodes: id %d; each node has another one, from 1 on", n.ID)
		}
		seen[n.ID] = true
		if err := r.checkNode(&n); err != nil {
			return err
		}
	}
	for _, id := range r.Founders {
		if r.Node(id) == nil {
			return fmt.Errorf("replication.founders: %d; replication.nodes has %v", id, r.IDs())
		}
	}
	for group, id := range r.Leaders {
		if r.Node(id) == nil || !slices.Contains(r.Groups(), group) {
			return fmt.Errorf("replication.leaders: %s: %d; possible are groups %v on nodes %v", group, id, r.Groups(),
				r.IDs())
		}
	}
	return nil
}

func (r *Replication) checkNode(n *ReplicationNode) error {
	if len(n.Brokers) == 0 {
		return fmt.Errorf("replication.nodes: node %d has no brokers; each broker group has a member on every node",
			n.ID)
	}
	for _, group := range r.Groups() {
		if _, ok := n.Brokers[group]; !ok || len(n.Brokers) != len(r.Groups()) {
			return fmt.Errorf("replication.nodes: node %d has other broker groups than node %d; each has a member on every node",
				n.ID, r.Nodes[0].ID)
		}
		if strings.ContainsAny(group, "/\\ \t\n\x00@") || group == "" {
			return fmt.Errorf("replication.nodes: broker group %q; letters, digits, - and _ are possible", group)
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

// NodeName is what the trail calls a node.
func (r *Replication) NodeName(id uint64) string {
	if n := r.Node(id); n != nil && n.Name != "" {
		return n.Name
	}
	return fmt.Sprintf("node-%d", id)
}

// TrailNode is the node whose embedded engine keeps the trail; 0 where there are no others.
func (c *Config) TrailNode() uint64 {
	if c.Trail.Node != 0 || !c.Replication.On() {
		return c.Trail.Node
	}
	return c.Replication.InitialMembers()[0]
}

// Own sets what replication says of this node.
func (c *Config) Own() {
	r := &c.Replication
	if !r.On() {
		return
	}
	n := r.Node(r.ID)
	c.Node = r.NodeName(r.ID)
	c.Trail.Node = c.TrailNode()
	c.NameServer.Listen = hostport.Listen(n.NameServer)
	accept := true
	c.NameServer.AcceptBrokers = &accept
	for _, other := range r.Nodes {
		if other.ID != r.ID {
			c.NameServer.Addresses = append(c.NameServer.Addresses, other.NameServer)
		}
	}
}

package groups

import (
	"fmt"
	"slices"
)

// Layout is the part of a cluster that a node's configuration fixes.
type Layout struct {
	Self  uint64 // this node's ID; 0 on a single node
	Name  string // this node's name
	Nodes []Node // including this one; empty on a single node
}

// A Node is a member of a cluster.
type Node struct {
	ID      uint64
	Name    string
	Listen  string            // address for the traffic between nodes
	GRPC    string            // address that gRPC clients dial, or ""
	Brokers map[string]string // address that remoting clients dial, by configured broker group
}

// Replicated reports whether the node belongs to a cluster.
func (l *Layout) Replicated() bool { return len(l.Nodes) > 0 }

// Node returns the node with an ID, or nil.
func (l *Layout) Node(id uint64) *Node {
	if i := slices.IndexFunc(l.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &l.Nodes[i]
	}
	return nil
}

// NodeName returns the name of a node, even if it has left the configuration.
func (l *Layout) NodeName(id uint64) string {
	if n := l.Node(id); n != nil {
		return n.Name
	}
	return fmt.Sprintf("node-%d", id)
}

// IDs returns the IDs of all nodes, in ascending order.
func (l *Layout) IDs() (ids []uint64) {
	for _, n := range l.Nodes {
		ids = append(ids, n.ID)
	}
	slices.Sort(ids)
	return ids
}

// Others returns the cluster's nodes except this one.
func (l *Layout) Others() []Node {
	return slices.DeleteFunc(slices.Clone(l.Nodes), func(n Node) bool { return n.ID == l.Self })
}

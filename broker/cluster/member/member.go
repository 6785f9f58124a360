package member

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/cluster/reports"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
)

// A Member connects a node to the changes of its cluster. Fill in the exported fields, and call Join unless the node is alone.
type Member struct {
	Groups  *groups.Set
	Reports *reports.Exchange
	Cluster string // the cluster's name
	// Describe returns the broker groups as the node's status shows them.
	Describe func() []inspect.BrokerGroup
	// OpenReplica opens the log and the port of an added broker group, and adds the replica to Groups.
	OpenReplica func(context.Context, topology.Group) error
	// Closed is called when a removed broker group is out of service.
	Closed func(ctx context.Context, group string)
	// CopyShared copies the users and the registry from the node at an address.
	CopyShared func(addr string)
	// Routes reports whether the node's name server routes a topic to a broker group. It is true if there is no name server.
	Routes func(topic, group string) bool

	executor *change.Executor          // nil on a single node
	opened   atomic.Pointer[time.Time] // when the broker groups of the saved topology were open
	complete atomic.Bool               // whether the routes have been complete since then

	settles  time.Time                 // when clients will have learned that the node is back; set before Groups.Started
	stopping atomic.Int64              // when the drain began, in Unix milliseconds, or 0
	routed   atomic.Pointer[time.Time] // when a route may last have named this node as a leader
}

// Join starts placing the leaders of the groups that this node leads, until stop is called. The meta group's replica must be open.
func (m *Member) Join(o change.Options) (stop func()) {
	o.Layout, o.Log, o.Times = m.Groups.Layout, m.Groups.Log, plan.UsualTimes()
	o.MovedKeys = m.Groups.MovedKeys
	m.executor = change.New(host{m}, &m.Groups.Topo, o)
	return rpc.Repeat(change.BalanceInterval, func(time.Time) {
		if !m.Groups.Site.Standby() {
			m.executor.Balance(m.Stopping())
		}
	})
}

// Nodes returns what this node knows about each node. Its own status has only its fitness and what DescribeLife adds, which are in memory,
// so that no fault of the node can hold up a plan.
func (m *Member) Nodes() []inspect.NodeHealth {
	var own *inspect.NodeStatus
	if m.Groups.Started.Load() {
		own = &inspect.NodeStatus{Unfit: m.Groups.Unfit()}
		m.DescribeLife(own)
	}
	return m.Reports.NodesWith(time.Now(), own)
}

// OpenSaved opens the added broker groups of the saved topology. It is all that a standby's node does about changes.
func (m *Member) OpenSaved(ctx context.Context) { m.executor.OpenSaved(ctx) }

// Follow reconciles this node with the cluster's topology until stop is called.
func (m *Member) Follow(ctx context.Context) (stop func()) {
	if m.executor == nil {
		return func() {}
	}
	m.OpenSaved(ctx)
	m.opened.Store(new(time.Now()))
	return rpc.Repeat(change.ReconcileInterval, func(time.Time) { m.executor.Reconcile(ctx) })
}

// Change implements remoting.Cluster.ClusterChange.
func (m *Member) Change(body []byte) ([]byte, *service.Error) {
	var c inspect.ClusterChange
	if err := json.Unmarshal(body, &c); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid cluster change: %v", err)
	}
	if m.executor == nil {
		return nil, service.Reject(service.CodeInvalidParameter, "this node is not part of a cluster (replication is not configured)")
	}
	return m.executor.Handle(context.Background(), c)
}

// Topology returns the nodes, the broker groups and the changes in progress, which lack their texts.
func (m *Member) Topology() inspect.Cluster {
	c := inspect.Cluster{Nodes: []inspect.ClusterNode{}, Changes: []inspect.ChangeProgress{}, Groups: m.Describe(),
		NodeVersion: m.Reports.Version}
	if m.executor == nil {
		return c
	}
	s := m.executor.Observe()
	c.Node, c.Version, c.Changes = s.Self, s.Topology.Version, plan.Progress(s)
	for _, n := range s.Nodes {
		d, drained := s.Topology.Drained[n.ID]
		node := inspect.ClusterNode{ID: n.ID, Name: n.Name, Drained: drained, ReplacedBy: d.By, Version: n.Version, Leads: []string{},
			MemberOf: []string{}}
		for _, g := range c.Groups {
			if g.Leader == n.ID {
				node.Leads = append(node.Leads, g.Name)
			}
			if g.HasReplicaOn(n.ID) {
				node.MemberOf = append(node.MemberOf, g.Name)
			}
		}
		c.Nodes = append(c.Nodes, node)
	}
	return c
}

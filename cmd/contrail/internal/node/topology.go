package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const (
	topologyTopic     = meta.TopologyTopic
	topologyAttribute = "plan"
	epochAttribute    = "epoch"
)

// topologyOf reads the topology from a replica's applied state. One from an earlier epoch may describe the other
// site, and is ignored; the nodes keep their own site's in a file.
func topologyOf(b *groups.Replica) (topology.Topology, error) {
	t, ok := b.Svc.Admin.Topic(topologyTopic)
	if !ok || cmp.Or(t.Attributes[epochAttribute], "0") != fmt.Sprint(b.Svc.Options().Epoch.Term) {
		return topology.Topology{}, nil
	}
	return topology.Parse([]byte(t.Attributes[topologyAttribute]))
}

func (n *node) layout() topology.Cluster {
	r := &n.conf.Replication
	return topology.Cluster{Nodes: r.IDs(), Groups: r.Groups()}
}

// changeTopology commits a topology change to the meta group, which this node must lead.
func (n *node) changeTopology(ctx context.Context,
	change func(topology.Topology) (topology.Topology, error)) (topology.Topology,
	*service.Error) {
	n.groups.Topo.Changing.Lock()
	defer n.groups.Topo.Changing.Unlock()
	old, err := topologyOf(n.groups.Meta())
	if err != nil {
		return old, service.Reject(service.CodeSystemError, "%v", err)
	}
	if known := n.groups.Topology(); known.Version > old.Version { // the saved topology is newer than the log's
		old = known
	}
	term := n.groups.Meta().Svc.Term()
	old, waiting := n.groups.Topo.Proposed.Base(old, old.Version, term)
	p, err := change(old)
	if err != nil {
		return p, service.Reject(service.CodeInvalidParameter, "%v", err)
	}
	if p.Version == old.Version && !waiting {
		return p, nil
	}
	topic := catalog.NewTopic(topologyTopic, 1)
	topic.Perm, topic.Attributes = 0, map[string]string{topologyAttribute: string(p.Encode())}
	if first := n.site.Promotion().Term(); first > 0 {
		topic.Attributes[epochAttribute] = fmt.Sprint(first)
	}
	return p, n.groups.Topo.Proposed.Propose(term, p.Version, p,
		func() *service.Error { return n.groups.Meta().Svc.Admin.PutTopic(ctx, topic) })
}

// ClusterChange implements remoting.Cluster. It returns once the change is committed.
func (n *node) ClusterChange(body []byte) ([]byte, *service.Error) {
	var c inspect.ClusterChange
	if err := json.Unmarshal(body, &c); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid cluster change: %v", err)
	}
	if n.groups.Net == nil {
		return nil, service.Reject(service.CodeInvalidParameter, "this node is not part of a cluster (replication is not configured)")
	}
	if c.Kind == inspect.PlanOf {
		return n.groups.Topology().Encode(), nil
	}
	if c.Kind == inspect.Offer {
		addr, err := n.offerAddr(c)
		if err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
		return []byte(addr), nil
	}
	if !c.Relayed {
		if err := n.checkRetirement(c); err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
	}
	if c.DryRun {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), meta.ChangeTimeout)
	defer cancel()
	if c.Relayed {
		return nil, n.applyOrForward(ctx, c)
	}
	rejected := n.meta().Retry(ctx, func() *service.Error { return n.applyOrForward(ctx, c) })
	if rejected == nil && c.Kind == inspect.RetireGroup {
		n.awaitRetirement(ctx, c.Group)
	}
	return nil, rejected
}

// applyOrForward applies a change if this node leads the meta group, and otherwise forwards it.
func (n *node) applyOrForward(ctx context.Context, c inspect.ClusterChange) *service.Error {
	if n.groups.Meta().Svc.Leads() {
		return n.change(ctx, c)
	}
	return n.forwardChange(c)
}

// forwardChange forwards a change to the leader of the meta group.
func (n *node) forwardChange(c inspect.ClusterChange) *service.Error {
	addr := n.groups.Addr(n.groups.Meta().Name, n.groups.Leader(n.groups.Meta()))
	if addr == "" || c.Relayed {
		return service.Reject(service.CodeServiceNotAvailable,
			"broker group %s, which stores the cluster topology, has no leader; try again", n.groups.Meta().Name)
	}
	c.Relayed = true
	_, err := requestChange(addr, meta.ChangeTimeout, c)
	return err
}

// requestChange sends a cluster change request to another node.
func requestChange(addr string, timeout time.Duration, c inspect.ClusterChange) ([]byte, *service.Error) {
	body, err := changeCall.Once(addr, timeout, c)
	return body, peer.Forwarded(err)
}

// change applies a change. This node must lead the meta group.
func (n *node) change(ctx context.Context, c inspect.ClusterChange) *service.Error {
	cluster, now := n.layout(), time.Now().UnixMilli()
	var change func(topology.Topology) (topology.Topology, error)
	switch c.Kind {
	case inspect.AddGroup:
		change = func(p topology.Topology) (topology.Topology, error) { return n.addGroup(p, &c, now) }
	case inspect.RetireGroup:
		change = func(p topology.Topology) (topology.Topology, error) {
			return p.Retire(c.Group, now), p.CheckRetirable(cluster, c.Group)
		}
	case inspect.UnretireGroup:
		change = func(p topology.Topology) (topology.Topology, error) { return p.Unretire(c.Group) }
	case inspect.RemoveGroup:
		change = func(p topology.Topology) (topology.Topology, error) { return p.RemoveGroup(c.Group, now, c.Force) }
	case inspect.DrainOf:
		change = func(p topology.Topology) (topology.Topology, error) { return p.Drain(cluster, c.Node, c.By, now) }
	case inspect.Undrain:
		change = func(p topology.Topology) (topology.Topology, error) { return p.Undrain(cluster, c.Node) }
	case inspect.Prefer:
		change = func(p topology.Topology) (topology.Topology, error) { return p.Lead(cluster, c.Group, c.Node) }
	case inspect.Address:
		change = func(p topology.Topology) (topology.Topology, error) {
			return p.SetAddr(cluster, c.Group, c.Node, c.Addrs[c.Node])
		}
	default:
		return service.Reject(service.CodeInvalidParameter,
			"invalid change %.100q: must be add-group, retire-group, unretire-group, remove-group, drain, undrain or prefer", c.Kind)
	}
	before := n.groups.Topology().Version
	p, err := n.changeTopology(ctx, change)
	if err == nil && p.Version != before && c.Kind != inspect.Address {
		n.groups.Meta().RecordProgress(changeStarted(c))
	}
	return err
}

func changeStarted(c inspect.ClusterChange) inspect.ChangeProgress {
	p := inspect.ChangeProgress{Kind: "cluster", Subject: c.Group, State: inspect.Running}
	switch c.Kind {
	case inspect.AddGroup:
		describe(&p, journal.BrokerGroupAdded, "nodes", c.Nodes)
	case inspect.RetireGroup:
		describe(&p, journal.BrokerGroupRetired)
	case inspect.UnretireGroup:
		p.State = inspect.Done
		describe(&p, journal.BrokerGroupResumed)
	case inspect.RemoveGroup:
		p.State = inspect.Done
		describe(&p, journal.BrokerGroupRemoved)
	case inspect.DrainOf:
		fields := []any{"node", c.Node}
		if c.By != 0 {
			fields = append(fields, "replacement", c.By)
		}
		describe(&p, journal.DrainStarted, fields...)
	case inspect.Undrain:
		p.State = inspect.Done
		describe(&p, journal.DrainEnded, "node", c.Node)
	case inspect.Prefer:
		describe(&p, journal.LeaderPreferred, "node", c.Node)
	}
	return p
}

// drained reports whether this node is drained and so should not lead any group.
func (n *node) drained() bool {
	_, ok := n.groups.Topology().Drained[n.conf.Replication.ID]
	return ok
}

// leaderFor returns the node that should lead a group, or 0 if any will do.
func (n *node) leaderFor(group string, voters []uint64) uint64 {
	p, r := n.groups.Topology(), &n.conf.Replication
	wanted := r.Preferred(group)
	if id := p.Leaders[group]; id != 0 {
		wanted = id
	}
	return p.Leader(voters, append([]uint64{wanted}, n.successors(group, wanted, voters)...)...)
}

// successors returns a group's voters other than wanted, in order of preference. The order differs between groups, so
// that a departing node's groups are spread over the others.
func (n *node) successors(group string, wanted uint64, voters []uint64) []uint64 {
	others := slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(id uint64) bool { return id == wanted })
	if len(others) == 0 {
		return nil
	}
	turn := max(0, slices.IndexFunc(n.groups.All(), func(b *groups.Replica) bool { return b.Name == group })) % len(others)
	return slices.Concat(others[turn:], others[:turn])
}

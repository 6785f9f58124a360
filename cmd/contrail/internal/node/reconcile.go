package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const (
	reconcileInterval     = 500 * time.Millisecond
	topologyFetchInterval = 2 * time.Second
	replaceRetryInterval  = 5 * time.Second // between attempts to replace a drained node's replica
)

// startReconciler reconciles this node with the cluster topology until the node stops.
func (n *node) startReconciler(ctx context.Context) {
	if n.groups.Net == nil {
		return
	}
	f := &reconciler{n: n, tried: map[string]time.Time{}}
	n.applyRetirements(ctx)
	f.startAll(ctx) // start the broker groups in the saved topology right away
	n.groups.Topo.Started.Store(new(time.Now()))
	stop := rpc.Repeat(reconcileInterval, func(now time.Time) { f.reconcile(ctx, now) })
	n.stops.AddFunc(stop)
}

// reconciler is the state of the goroutine that startReconciler starts.
type reconciler struct {
	n         *node
	tried     map[string]time.Time // last replacement attempt, by broker group
	lastFetch time.Time            // when the topology was last fetched from other nodes
	unsaved   bool                 // whether the last attempt to save the topology failed
}

func (f *reconciler) reconcile(ctx context.Context, now time.Time) {
	n := f.n
	for _, b := range n.groups.All() {
		p, err := topologyOf(b)
		if err == nil {
			f.adopt(p)
		} else {
			n.log.Warn("cannot apply the cluster topology", "broker", b.Name, "err", err)
		}
	}
	f.fetchFromPeers(now)
	n.applyRetirements(ctx)
	n.thawAbandoned(ctx, now)
	f.startAll(ctx)
	f.replaceDrained(now)
	if n.groups.Meta().Svc.Leads() {
		f.finish(ctx)
	}
}

// adopt puts p into effect if it is newer than this node's topology.
func (f *reconciler) adopt(p topology.Topology) {
	err := f.n.groups.Topo.Update(f.n.groups.ReservedDisk(), p)
	if err != nil && !f.unsaved {
		f.n.log.Warn("cannot save the cluster topology; will retry", "err", err)
	}
	f.unsaved = err != nil
}

// fetchFromPeers fetches the topology, the users and the registry from other nodes if this node does not receive the
// meta group's log.
func (f *reconciler) fetchFromPeers(now time.Time) {
	n := f.n
	if n.followsMetaGroup() || now.Sub(f.lastFetch) < topologyFetchInterval {
		return
	}
	f.lastFetch = now
	for _, p := range n.conf.Replication.Nodes {
		if p.ID == n.conf.Replication.ID {
			continue
		}
		b, rejected := requestChange(p.Brokers[n.groups.Meta().Name], meta.ChangeTimeout, inspect.ClusterChange{Kind: inspect.PlanOf})
		if rejected != nil {
			continue
		}
		if n.users != nil {
			n.users.FetchRules(p.Brokers[n.groups.Meta().Name])
		}
		n.objects.Fetch(p.Brokers[n.groups.Meta().Name])
		known, err := topology.Parse(b)
		if err != nil {
			n.log.Warn("cannot apply the cluster topology", "node", p.ID, "err", err)
			continue
		}
		f.adopt(known)
		n.groups.Topo.Fetched.Store(true)
	}
}

// followsMetaGroup reports whether this node is a voter in the meta group and knows its leader.
func (n *node) followsMetaGroup() bool {
	st := n.groups.Meta().Svc.Shard().Status()
	return slices.Contains(st.Members.Voters, st.ID) && st.Lead != 0
}

// startAll starts the replicas that the topology lists but that are not running. Failures are
// retried by the next call.
func (f *reconciler) startAll(ctx context.Context) {
	n := f.n
	for _, g := range n.groups.Topology().Groups {
		if n.groups.Find(g.Name) != nil || ctx.Err() != nil {
			continue
		}
		g, err := n.withOwnAddr(ctx, g)
		if err == nil {
			err = n.startAddedGroup(ctx, g)
		}
		old, failed := n.groups.Topo.Failed.Load(g.Name)
		if err == nil {
			n.groups.Topo.Failed.Delete(g.Name)
			continue
		}
		n.groups.Topo.Failed.Store(g.Name, err.Error())
		if !failed || old != err.Error() {
			n.log.Error("cannot start the replica of an added broker group; will retry", "broker", g.Name, "err", err)
			failure := inspect.ChangeProgress{Subject: g.Name, State: inspect.Failed}
			describe(&failure, journal.ReplicaNotStarted, "node", n.conf.Node, "error", err)
			n.groups.Meta().RecordProgress(failure)
		}
	}
}

// withOwnAddr returns g with an address for this node. A node that joined after the group was added has
// none yet, so it picks one and adds it to the topology.
func (n *node) withOwnAddr(ctx context.Context, g topology.Group) (topology.Group, error) {
	id := n.conf.Replication.ID
	if g.Addrs[id] != "" {
		return g, nil
	}
	addr, err := n.offerAddr(inspect.ClusterChange{Group: g.Name})
	if err != nil {
		return g, err
	}
	g.Addrs = maps.Clone(g.Addrs)
	if g.Addrs == nil {
		g.Addrs = map[uint64]string{}
	}
	g.Addrs[id] = addr
	ctx, cancel := context.WithTimeout(ctx, meta.ChangeTimeout)
	defer cancel()
	if rejected := n.applyOrForward(ctx,
		inspect.ClusterChange{Kind: inspect.Address, Group: g.Name, Node: id,
			Addrs: map[uint64]string{id: addr}}); rejected != nil {
		return g, fmt.Errorf("cannot add this node's address %s to the cluster topology: %w", addr, rejected)
	}
	return g, nil
}

// startAddedGroup starts this node's replica of an added broker group.
func (n *node) startAddedGroup(ctx context.Context, g topology.Group) (err error) {
	b, err := n.newMember(g.Name, g.Addrs[n.conf.Replication.ID])
	if err != nil {
		return err
	}
	if err := checkAddrFree(b.Advertised); err != nil { // before the log is recovered, which each retry would repeat
		return fmt.Errorf("%w; free the port, or repeat contrail cluster add-group with --address %d=HOST:PORT", err,
			n.conf.Replication.ID)
	}
	defer func() {
		if err != nil {
			n.groups.RouteRaftMessages(n.groups.All())
			stopping, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
			defer cancel()
			_ = b.Stops.Stop(stopping)
		}
	}()
	if err := n.openMember(ctx, b, g.InitialMembers); err != nil {
		return err
	}
	n.groups.RouteRaftMessages(append(slices.Clone(n.groups.All()), b))
	if err := n.startRemoting(b); err != nil {
		return err
	}
	b.Register()
	n.groups.Add(b, n.groups.Topology().Groups...)
	n.wiring.Ship(b)
	started := inspect.ChangeProgress{Subject: g.Name, State: inspect.Running}
	describe(&started, journal.ReplicaStarted, "node", n.conf.Node)
	n.groups.Meta().RecordProgress(started)
	return nil
}

// replaceDrained replaces the replicas of drained nodes in the groups that this node leads. It keeps retrying, because
// a leader change aborts a membership change.
func (f *reconciler) replaceDrained(now time.Time) {
	for _, b := range f.n.groups.All() {
		st := b.Svc.Shard().Status()
		if !st.Leads || now.Sub(f.tried[b.Name]) < replaceRetryInterval {
			continue
		}
		for node, d := range f.n.groups.Topology().Drained {
			if d.By == 0 || !slices.Contains(st.Members.Voters, node) {
				continue
			}
			add, remove := d.By, node
			if slices.Contains(st.Members.Voters, add) {
				add = 0
			}
			if node == st.ID { // a leader cannot remove itself
				hasSuccessor := f.n.groups.Topology().Leader(st.Members.Voters, st.Members.Voters...) != 0
				if hasSuccessor || add == 0 {
					continue
				}
				remove = 0
			}
			f.tried[b.Name] = now
			if err := b.Svc.Members.Change(add, remove); err != nil && err.Code != service.CodeSystemBusy {
				f.n.log.Warn("cannot replace the replica of a drained node; will retry", "broker", b.Name, "node", node,
					"by", d.By, "err", err)
			}
			break
		}
	}
}

// finish marks a completed change as done in the topology. This node must lead the meta group.
func (f *reconciler) finish(ctx context.Context) {
	n := f.n
	for _, c := range n.changes() {
		p := n.groups.Topology()
		if c.State != inspect.Done {
			continue
		}
		var done func(topology.Topology) topology.Topology
		switch c.Kind {
		case inspect.AddGroup:
			if g, _ := p.Group(c.Subject); g.Done {
				continue
			}
			done = func(p topology.Topology) topology.Topology { return p.GroupDone(c.Subject) }
		case inspect.DrainOf:
			id, _ := strconv.ParseUint(c.Subject, 10, 64)
			if p.Drained[id].Done {
				continue
			}
			done = func(p topology.Topology) topology.Topology { return p.DrainDone(id) }
		}
		ctx, cancel := context.WithTimeout(ctx, meta.ChangeTimeout)
		_, err := n.changeTopology(ctx, func(p topology.Topology) (topology.Topology, error) { return done(p), nil })
		cancel()
		if err == nil {
			n.groups.Meta().RecordProgress(c)
		}
		return // one per call; the next must start from the updated topology
	}
}

// changes returns the progress of the topology changes, as this node sees it.
func (n *node) changes() []inspect.ChangeProgress {
	p, out := n.groups.Topology(), []inspect.ChangeProgress{}
	for _, g := range p.Groups {
		if _, failed := n.groups.Topo.Failed.Load(g.Name); failed || !g.Done {
			out = append(out, n.groupProgress(g))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Retired)) {
		if r := p.Retired[name]; !r.Removed {
			c := inspect.ChangeProgress{Kind: inspect.RetireGroup, Subject: name, State: inspect.Running, Since: r.Since}
			describe(&c, journal.BrokerGroupRetired)
			out = append(out, c)
		}
	}
	for _, id := range n.layout().Nodes {
		if d, ok := p.Drained[id]; ok {
			out = append(out, n.drainProgress(id, d))
		}
	}
	return out
}

func (n *node) groupProgress(g topology.Group) inspect.ChangeProgress {
	c := inspect.ChangeProgress{Kind: inspect.AddGroup, Subject: g.Name, State: inspect.Running, Since: g.AddedAt}
	if cause, failed := n.groups.Topo.Failed.Load(g.Name); failed {
		c.State = inspect.Failed
		describe(&c, journal.ReplicaNotStarted, "node", n.conf.Node, "error", cause)
		return c
	}
	running, led := 0, false
	if b := n.groups.Find(g.Name); b != nil {
		state := n.groups.State(b)
		led = state.Leader != 0
		for _, id := range g.InitialMembers {
			replaced := !state.HasReplicaOn(id)
			active := slices.ContainsFunc(state.Members, func(m inspect.BrokerMember) bool { return m.ID == id && m.Active })
			if active || led && replaced {
				running++
			}
		}
	}
	c.Percent = 100 * running / len(g.InitialMembers)
	describe(&c, journal.BrokerGroupProgress, "running", running, "replicas", len(g.InitialMembers))
	if g.Done || led && running == len(g.InitialMembers) {
		c.State, c.Percent = inspect.Done, 100
	}
	return c
}

func (n *node) drainProgress(id uint64, d topology.Drain) inspect.ChangeProgress {
	c := inspect.ChangeProgress{Kind: inspect.DrainOf, Subject: strconv.FormatUint(id, 10), State: inspect.Running,
		Since: d.Since}
	all := n.groups.All()
	leads, leaderless, members := 0, 0, 0
	for _, b := range all {
		state := n.groups.State(b)
		switch state.Leader {
		case id:
			leads++
		case 0: // the drained node could still be elected
			leaderless++
		}
		leaving := !state.Elsewhere && slices.Contains(b.Svc.Shard().Status().Members.Outgoing, id)
		if d.By != 0 && (state.HasReplicaOn(id) || leaving) {
			members++
		}
	}
	steps, left := len(all), leads+leaderless
	fields := []any{"node", id, "leads", leads, "brokerGroups", len(all)}
	if d.By != 0 {
		steps, left = 2*len(all), left+members
		fields = append(fields, "replicas", members, "replacement", d.By)
	}
	describe(&c, journal.DrainProgress, fields...)
	c.Percent = 100 * (steps - left) / max(1, steps)
	if left == 0 {
		c.State = inspect.Done
	}
	return c
}

// clusterTopology returns the nodes, the broker groups and the changes in progress.
func (n *node) clusterTopology() inspect.Cluster {
	c := inspect.Cluster{Nodes: []inspect.ClusterNode{}, Changes: []inspect.ChangeProgress{}, NodeVersion: fullVersion()}
	c.Groups = n.view.InspectNode().Groups
	if n.groups.Net == nil {
		for i := range c.Groups[0].Members {
			c.Groups[0].Members[i].Addr = n.groups.Mapping.Apply(n.groups.Meta().Advertised)
		}
		return c
	}
	p, r := n.groups.Topology(), &n.conf.Replication
	c.Node, c.Version, c.Changes = r.ID, p.Version, n.changes()
	for _, id := range r.IDs() {
		d, drained := p.Drained[id]
		node := inspect.ClusterNode{ID: id, Name: r.NodeName(id), Drained: drained, ReplacedBy: d.By, Leads: []string{},
			MemberOf: []string{}}
		switch {
		case id == r.ID:
			node.Version = c.NodeVersion
		case n.groups.Net.Connected(id):
			node.Version = n.reports.VersionOf(id, time.Now())
		}
		for _, g := range c.Groups {
			if g.Leader == id {
				node.Leads = append(node.Leads, g.Name)
			}
			if slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == id }) {
				node.MemberOf = append(node.MemberOf, g.Name)
			}
		}
		c.Nodes = append(c.Nodes, node)
	}
	return c
}

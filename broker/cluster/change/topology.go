package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

const (
	epochAttribute = "epoch"
	fetchInterval  = 2 * time.Second
	fetchTimeout   = 2 * time.Second
	turnInterval   = 10 * time.Millisecond // between the attempts of a change to get its turn
)

// storedIn reads the topology from a replica's applied state. One from an earlier epoch may describe the other
// site, and is ignored; the nodes keep their own site's in a file.
func storedIn(svc *service.Service) (topology.Topology, error) {
	t, ok := svc.Admin.Topic(topology.Topic)
	if !ok || cmp.Or(t.Attributes[epochAttribute], "0") != fmt.Sprint(svc.Options().Epoch.Term) {
		return topology.Topology{}, nil
	}
	return topology.Parse([]byte(t.Attributes[topology.Attribute]))
}

// learnTopology adopts the topology from the node's own replicas, and from other nodes if it does not get the meta group's log.
func (e *Executor) learnTopology(ctx context.Context) {
	for _, r := range e.host.Replicas() {
		if p, err := storedIn(r.Service()); err == nil {
			e.adopt(p)
		} else {
			e.Log.Warn("cannot apply the cluster topology", "broker", r.Name(), "err", err)
		}
	}
	st := e.meta().Service().Shard().Status()
	getsLog := slices.Contains(st.Members.Voters, st.ID) && st.Lead != 0
	if getsLog || e.host.Now().Sub(e.fetchedAt).Abs() < fetchInterval {
		return
	}
	e.fetchedAt = e.host.Now()
	for _, n := range e.Layout.Others() {
		if e.fetch(ctx, n.ID) {
			e.host.CopyShared(n.ID)
			e.store.Fetched.Store(true)
		}
	}
}

// fetch adopts another node's topology, and reports whether it has sent one.
func (e *Executor) fetch(ctx context.Context, node uint64) bool {
	body, rejected := e.host.Send(ctx, node, fetchTimeout, inspect.ClusterChange{Kind: inspect.PlanOf})
	if rejected != nil {
		return false
	}
	p, err := topology.Parse(body)
	if err != nil {
		e.Log.Warn("cannot apply the cluster topology", "node", node, "err", err)
		return false
	}
	e.adopt(p)
	return true
}

// adopt puts p into effect if it is newer than this node's topology.
func (e *Executor) adopt(p topology.Topology) {
	disk := e.host.Disk()
	e.mu.Lock()
	defer e.mu.Unlock()
	err := e.store.Update(disk, p)
	if err != nil && !e.unsaved {
		e.Log.Warn("cannot save the cluster topology; will retry", "err", err)
	}
	e.unsaved = err != nil
}

// submit has the meta group's leader commit a change, without the checks of plan.Request.
func (e *Executor) submit(ctx context.Context, c inspect.ClusterChange) *service.Error {
	if e.meta().Service().Leads() {
		return e.apply(ctx, c)
	}
	leader := e.meta().State().Leader
	if leader == 0 || leader == e.Layout.Self || c.Relayed {
		return e.noMetaLeader()
	}
	c.Relayed = true
	_, rejected := e.host.Send(ctx, leader, meta.ChangeTimeout, c)
	return rejected
}

func (e *Executor) noMetaLeader() *service.Error {
	return service.Reject(service.CodeServiceNotAvailable, "broker group %s, which stores the cluster topology, has no leader; try again",
		e.meta().Name())
}

// apply commits a change and records it. This node must lead the meta group.
func (e *Executor) apply(ctx context.Context, c inspect.ClusterChange) *service.Error {
	changed, rejected := e.commit(ctx, func(p topology.Topology) (topology.Topology, error) {
		if c.Kind == inspect.AddGroup {
			return e.addGroup(ctx, p, &c)
		}
		return plan.Apply(&plan.State{Topology: p, Layout: e.cluster, Now: e.host.Now(), Bug: e.Bug}, c)
	})
	if started := plan.Started(c); changed && started.Code != "" {
		record(e.meta(), started)
	}
	if changed && c.Kind == inspect.RemoveGroup {
		_ = e.audit(ctx, c.Group) // so that the operator finds it at once; after a failure, the goal plan.Audited takes over
	}
	return rejected
}

// commit stores the topology that change returns. This node must lead the meta group.
func (e *Executor) commit(ctx context.Context, change func(topology.Topology) (topology.Topology, error)) (changed bool, _ *service.Error) {
	if rejected := e.awaitTurn(ctx); rejected != nil {
		return false, rejected
	}
	defer e.store.Changing.Unlock()
	r := e.meta()
	svc := r.Service()
	st := svc.Shard().Status()
	if !st.Leads {
		return false, e.noMetaLeader()
	}
	old, err := storedIn(svc)
	if err != nil {
		return false, service.Reject(service.CodeSystemError, "%v", err)
	}
	if known := e.store.Current(); known.Version > old.Version { // the saved topology is newer than the log's
		old = known
	}
	old, waiting := e.store.Proposed.Base(old, old.Version, st.Term)
	p, err := change(old)
	switch {
	case plan.Passes(err):
		return false, service.Reject(service.CodeServiceNotAvailable, "%v", err)
	case err != nil:
		return false, service.Reject(service.CodeInvalidParameter, "%v", err)
	case p.Version == old.Version && !waiting:
		e.adopt(p)
		return false, nil
	case svc.Term() != st.Term: // change has waited for other nodes, and another leader may have committed since
		return false, e.noMetaLeader()
	}
	topic := catalog.NewTopic(topology.Topic, 1)
	topic.Perm, topic.Attributes = 0, map[string]string{topology.Attribute: string(p.Encode())}
	if epoch := svc.Options().Epoch.Term; epoch > 0 {
		topic.Attributes[epochAttribute] = fmt.Sprint(epoch)
	}
	if rejected := e.store.Proposed.Propose(st.Term, p.Version, p, func() *service.Error { return r.PutTopic(ctx, topic) }); rejected != nil {
		return false, rejected
	}
	e.adopt(p)
	for name, r := range old.Retired {
		if r.Remains != nil && p.Retired[name].Remains == nil {
			e.Log.Warn("dropped the subscriptions of a removed broker group to make room; its filtered messages now count as skipped or discarded",
				"broker", name)
		}
	}
	return true, nil
}

// awaitTurn locks e.store.Changing. It sleeps instead of blocking, because the holder may be a coroutine of the same thread.
func (e *Executor) awaitTurn(ctx context.Context) *service.Error {
	for start := e.host.Now(); !e.store.Changing.TryLock(); e.host.Sleep(ctx, turnInterval) {
		if ctx.Err() != nil || e.host.Now().Sub(start) > meta.ChangeTimeout {
			return service.Reject(service.CodeServiceNotAvailable, "another change of the cluster topology is still being stored; try again")
		}
	}
	return nil
}

package change

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
)

// examine collects every feature's obstacles to the removal of a broker group. This node must lead that group. Unless c is a dry run,
// the group is frozen first, and stays so until it is removed or the goal plan.Writable thaws it.
func (e *Executor) examine(ctx context.Context, c inspect.ClusterChange) (*plan.Examination, *service.Error) {
	r := e.replica(c.Group)
	if r == nil || c.Removal == nil || !r.Service().Leads() {
		return nil, service.Reject(service.CodeServiceNotAvailable, "node %d does not lead broker group %.100s", e.Layout.Self, c.Group)
	}
	if err := e.checkRemovable(ctx, c); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
	}
	confirm := r.Barrier
	if !c.DryRun {
		confirm = func(ctx context.Context) error { return e.freeze(ctx, r) }
	}
	if err := confirm(ctx); err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "the leader of %s cannot confirm its state: %v", c.Group, err)
	}
	removal := *c.Removal
	removal.Now, removal.Stored = e.host.Now(), r.Service().StoredTopics()
	found := ask(slices.Concat(r.Service().Features(), e.Features), &removal)
	if mayCommit := c.Force || len(found) == 0; mayCommit {
		found = append(found, e.awaitTrail(ctx, c)...)
	}
	if willNotCommit := !c.DryRun && !c.Force && len(found) > 0; willNotCommit {
		e.setFrozenAt(c.Group, removal.Now.Add(-e.Times.Freeze))
	}
	if c.Force { // before the list is cut, so that only discards are counted
		found = plan.WithoutWaits(found)
	}
	remains := r.Service().Remains(&removal)
	kept := remains.Bounded()
	if len(kept.Tags) < len(remains.Tags) {
		e.Log.Warn("too many tag subscriptions to keep; after the removal, filtered messages count as skipped or discarded", "broker", c.Group)
	}
	return &plan.Examination{Obstacles: plan.Bounded(found), Remains: kept}, nil
}

// trailTimeout is how long the check of a removal waits for the trail.
const trailTimeout = 5 * time.Second

// awaitTrail has the group's last records written to the trail. Nothing ships them after the removal if this node crashes.
func (e *Executor) awaitTrail(ctx context.Context, c inspect.ClusterChange) []inspect.Obstacle {
	if e.FinishTrail == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, trailTimeout)
	defer cancel()
	if err := e.FinishTrail(ctx, c.Group, c.IfVersion, !c.DryRun); err != nil {
		return []inspect.Obstacle{inspect.NewObstacle(inspect.MayDiscard, "trail-incomplete", "group", c.Group, "error", err)}
	}
	return nil
}

// checkRemovable keeps a request from freezing a broker group that is in use, or one that could not thaw, such as the meta group.
func (e *Executor) checkRemovable(ctx context.Context, c inspect.ClusterChange) error {
	if e.store.Current().Version < c.IfVersion {
		e.refresh(ctx)
	}
	if err := plan.Check(e.Observe(), inspect.ClusterChange{Kind: inspect.RemoveGroup, Group: c.Group}); err != nil {
		return err
	}
	if objections := e.described(ask(e.Features, &inspect.Removal{Group: c.Group, Now: e.host.Now()})); len(objections) > 0 {
		return errors.New(objections[0].Text)
	}
	return nil
}

func ask(features []inspect.Feature, r *inspect.Removal) (all []inspect.Obstacle) {
	for _, f := range features {
		all = append(all, f.ObstaclesTo(r)...)
	}
	return all
}

// freeze first revokes the ticket of a thaw that is under way. That thaw may have raised the topology's version before this removal read
// it, and would then end the freeze without ruling the removal out.
func (e *Executor) freeze(ctx context.Context, r Replica) error {
	e.setFrozenAt(r.Name(), e.host.Now())
	if err := r.ChangeFreeze(ctx, shard.FreezeChange{Revoke: true}); err != nil {
		return err
	}
	return r.ChangeFreeze(ctx, shard.FreezeChange{Freeze: true})
}

// thaw lets a broker group accept writes again, once the topology has ruled out the removals that rely on its freeze.
func (e *Executor) thaw(ctx context.Context, r Replica, abandon inspect.ClusterChange) error {
	ticket := r.Service().Shard().ThawTicket()
	if rejected := e.submit(ctx, abandon); rejected != nil {
		return rejected
	}
	err := r.ChangeFreeze(ctx, shard.FreezeChange{Ticket: ticket})
	e.Log.Warn("the removal of a broker group did not finish; resuming its writes", "broker", r.Name(), "err", err)
	return err
}

// noteFrozen returns plan.Group.FrozenAt.
func (e *Executor) noteFrozen(group string, frozen bool, now time.Time) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !frozen {
		delete(e.frozenAt, group)
	} else if at := e.frozenAt[group]; at.IsZero() || at.After(now.Add(e.Times.Freeze)) { // the clock may have been set back
		e.frozenAt[group] = now
	}
	return e.frozenAt[group]
}

func (e *Executor) setFrozenAt(group string, at time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.frozenAt[group] = at
}

package change

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const (
	stepsPerGoal    = 4                // in one call of Reconcile, so that no goal holds up the others
	reportInterval  = 10 * time.Second // between the events about a learner's progress
	warningInterval = time.Minute      // between the warnings about one goal
)

// Reconcile learns the newest topology, and takes the steps of this node's duties. The next call repeats a step that has failed.
func (e *Executor) Reconcile(ctx context.Context) {
	e.learnTopology(ctx)
	s := e.Observe()
	for _, goal := range plan.Duties(s) {
		s = e.pursue(ctx, s, goal)
	}
}

// OpenSaved opens the added broker groups of the saved topology.
func (e *Executor) OpenSaved(ctx context.Context) {
	s := e.Observe()
	for _, g := range s.Topology.Groups {
		s = e.pursue(ctx, s, plan.Serve{Group: g.Name})
	}
}

// pursue takes the steps toward a goal that need no waiting, and returns the state after them.
func (e *Executor) pursue(ctx context.Context, s *plan.State, goal plan.Goal) *plan.State {
	for range stepsPerGoal {
		d := plan.Next(s, goal)
		if replicas, ok := goal.(plan.Replicas); ok {
			e.reportCatchingUp(replicas.Group, d.Obstacles)
		}
		if d.Step.Action == "" || ctx.Err() != nil {
			break
		}
		err := e.take(ctx, d.Step)
		s = e.Observe()
		if err != nil {
			e.logFailure(goal, d.Step, err)
			break
		}
	}
	return s
}

// logFailure warns about the steps that have no other report of their failure.
func (e *Executor) logFailure(goal plan.Goal, step plan.Step, err error) {
	log, now := e.Log.Debug, e.host.Now()
	if (step.Action == plan.Thaw || step.Action == plan.Audit) && now.Sub(e.warnedAt[goal]).Abs() >= warningInterval {
		log, e.warnedAt[goal] = e.Log.Warn, now
	}
	log("a step of a change to the cluster has failed; will retry", "step", step.Action, "broker", step.Group, "err", err)
}

func (e *Executor) take(ctx context.Context, step plan.Step) error {
	r := e.replica(step.Group)
	switch step.Action {
	case plan.Open:
		return e.open(ctx, step.Group)
	case plan.Close:
		e.host.Close(ctx, step.Group)
	case plan.Reroute:
		r.Route(!r.Service().Members.Retired.Load())
	case plan.ChangeMembers:
		return e.changeMembers(ctx, r, step.Members)
	case plan.NoteJoined:
		return r.RequestMembers(ctx, step.Request)
	case plan.ClearRequest:
		return clearRequest(ctx, r, step)
	case plan.Audit:
		return e.audit(ctx, step.Group)
	case plan.Thaw:
		return e.thaw(ctx, r, step.Change)
	case plan.Finish:
		done := func(p topology.Topology) (topology.Topology, error) { return plan.Finished(p, step.Progress), nil }
		if _, rejected := e.commit(ctx, done); rejected != nil {
			return rejected
		}
		record(e.meta(), step.Progress)
	}
	return nil
}

func clearRequest(ctx context.Context, r Replica, step plan.Step) error {
	if err := r.RequestMembers(ctx, shard.MemberRequest{}); err != nil {
		return err
	}
	if step.Failure != "" {
		record(r, event(r.Name(), inspect.Failed, 0, journal.ReplicasNotChanged, "add", step.Request.Add, "remove", step.Request.Remove,
			"error", step.Failure))
	}
	return nil
}

func (e *Executor) changeMembers(ctx context.Context, r Replica, c shard.MemberChange) error {
	if !r.Service().Leads() {
		return shard.ErrNotLeader
	}
	if err := r.ChangeMembership(ctx, c); err != nil {
		e.Log.Warn("cannot change the replicas; will retry", "broker", r.Name(), "add", max(c.Learner, c.Promote), "remove", c.Remove, "err", err)
		return err
	}
	if c.Learner == 0 {
		record(r, event(r.Name(), inspect.Done, 100, journal.ReplicasChanged, "add", c.Promote, "remove", c.Remove))
	}
	return nil
}

func (e *Executor) reportCatchingUp(group string, obstacles []inspect.Obstacle) {
	for _, o := range obstacles {
		if o.Code != plan.CatchingUp || e.host.Now().Sub(e.reportedAt[group]).Abs() < reportInterval {
			continue
		}
		e.reportedAt[group] = e.host.Now()
		entry, _ := strconv.Atoi(o.Values["entry"])
		entries, _ := strconv.Atoi(o.Values["entries"])
		record(e.replica(group), event(group, inspect.Running, min(100, 100*entry/max(1, entries)), journal.ReplicaCatchingUp,
			"replica", o.Values["node"], "entry", entry, "entries", entries))
	}
}

// record records the progress of a change in a replica's journal.
func record(r Replica, p inspect.ChangeProgress) {
	e := journal.NewEvent(p.Code, "broker", r.Name(), "state", p.State, "percent", p.Percent)
	maps.Copy(e.Detail, p.Values)
	r.Record(e)
}

func event(subject, state string, percent int, code string, fields ...any) inspect.ChangeProgress {
	return inspect.ChangeProgress{Subject: subject, State: state, Percent: percent, Code: code,
		Values: inspect.Values(append(fields, "subject", subject)...)}
}

// open starts this node's replica of an added broker group, and reports each new cause of a failure once.
func (e *Executor) open(ctx context.Context, name string) error {
	g, exists := e.store.Current().Group(name)
	if !exists {
		return nil
	}
	err := e.listenAndOpen(ctx, g)
	if err == nil {
		e.store.Failed.Delete(name)
		record(e.meta(), event(name, inspect.Running, 0, journal.ReplicaStarted, "node", e.Layout.Name))
		return nil
	}
	if rejected, ok := errors.AsType[*service.Error](err); ok && rejected.Code == service.CodeServiceNotAvailable {
		return err // it is still starting, as after a restore, until the meta group can store its address
	}
	if old, _ := e.store.Failed.Swap(name, err.Error()); old != err.Error() {
		e.Log.Error("cannot start the replica of an added broker group; will retry", "broker", name, "err", err)
		record(e.meta(), event(name, inspect.Failed, 0, journal.ReplicaNotStarted, "node", e.Layout.Name, "error", err))
	}
	return err
}

func (e *Executor) listenAndOpen(ctx context.Context, g topology.Group) error {
	self := e.Layout.Self
	if g.Addrs[self] == "" { // this node has joined after the group was added
		addr, err := e.offer(inspect.ClusterChange{Group: g.Name})
		if err != nil {
			return err
		}
		own := map[uint64]string{self: addr}
		if rejected := e.submit(ctx, inspect.ClusterChange{Kind: inspect.Address, Group: g.Name, Node: self, Addrs: own}); rejected != nil {
			return fmt.Errorf("cannot add this node's address %s to the cluster topology: %w", addr, rejected)
		}
		all := map[uint64]string{}
		maps.Copy(all, g.Addrs)
		all[self] = addr
		g.Addrs = all
	}
	if err := e.host.CanListen(g.Addrs[self]); err != nil { // before the log is recovered, which each retry would repeat
		return fmt.Errorf("%w; free the port, or repeat contrail cluster add-group with --address %d=HOST:PORT", err, self)
	}
	return e.host.Open(ctx, g)
}

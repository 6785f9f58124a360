package change

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

const maxBackoffSteps = 7 // caps the backoff at about ten minutes

// Balance transfers each group that this node leads to the node that should lead it. It does not wait for the outcome.
func (e *Executor) Balance(stopping bool) {
	s := e.Observe()
	e.recordReachability(&s.Groups[0].Raft)
	for i := range s.Groups {
		name := s.Groups[i].Name
		if !s.Groups[i].Raft.Leads {
			delete(e.transfers, name)
			continue
		}
		if e.transfers[name] == nil {
			e.transfers[name] = &transferBackoff{}
		}
		step := plan.Next(s, plan.Led{Group: name, Leaving: stopping}).Step
		if r := e.replica(name); e.transfers[name].Due(s.Now, step.After, step.Action == plan.Transfer) && r != nil {
			e.Log.Info("transferring leadership", "broker", name, "to", step.To)
			if step.Unfit != "" {
				r.Record(journal.NewEvent(journal.LeaderUnfit, "replica", step.To, "reason", shard.UnfitNode+": "+step.Unfit))
			}
			r.Transfer(step.To)
		}
	}
}

// HandOver starts to transfer every group that this node leads and that has a successor, and returns their replicas.
func (e *Executor) HandOver() (moving []Replica) {
	s := e.Observe()
	for _, r := range e.host.Replicas() {
		if step := plan.Next(s, plan.Led{Group: r.Name(), Leaving: true}).Step; step.Action == plan.Transfer {
			r.Transfer(step.To)
			moving = append(moving, r)
		}
	}
	return moving
}

// recordReachability records an event for each node that became unreachable or reachable again.
func (e *Executor) recordReachability(st *shard.Status) {
	gone, back := e.reachability.Update(st)
	for _, id := range gone {
		e.meta().Record(journal.NewEvent(journal.NodeUnreachable, "node", e.Layout.NodeName(id)))
	}
	for _, id := range back {
		e.meta().Record(journal.NewEvent(journal.NodeReachable, "node", e.Layout.NodeName(id)))
	}
}

// transferBackoff schedules attempts to transfer leadership to a preferred node. A failed attempt, for example to a
// node whose log was corrupt, stalls the group for an election timeout, so attempts back off exponentially.
type transferBackoff struct {
	ready time.Time // when the target became able to lead
	tries int
}

// Due reports whether to attempt a transfer now. The target must have been ready for the settled
// duration, which doubles with each attempt.
func (w *transferBackoff) Due(now time.Time, settled time.Duration, ready bool) bool {
	switch {
	case !ready:
		w.ready = time.Time{}
	case w.ready.IsZero():
		w.ready = now
	case now.Sub(w.ready) >= settled<<w.tries:
		w.ready, w.tries = time.Time{}, min(w.tries+1, maxBackoffSteps)
		return true
	}
	return false
}

// reachability tracks which nodes the meta group's leader cannot reach. The leader reports them, because a
// killed node cannot report itself.
type reachability struct{ unreachable map[uint64]bool }

// Update returns the nodes that have become unreachable, and those that have become reachable again,
// since the last call.
func (w *reachability) Update(st *shard.Status) (gone, back []uint64) {
	if !st.Leads {
		w.unreachable = nil // reporting is now up to the next leader
		return nil, nil
	}
	if w.unreachable == nil {
		w.unreachable = map[uint64]bool{}
	}
	for _, p := range st.Peers {
		switch {
		case !p.Active && !w.unreachable[p.ID]:
			gone, w.unreachable[p.ID] = append(gone, p.ID), true
		case p.Active && w.unreachable[p.ID]:
			back = append(back, p.ID)
			delete(w.unreachable, p.ID)
		}
	}
	slices.Sort(gone)
	slices.Sort(back)
	return gone, back
}

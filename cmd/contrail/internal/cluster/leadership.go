package cluster

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

const (
	SettledFor      = 5 * time.Second // how long a preferred leader must be ready before leadership moves back to it
	maxBackoffSteps = 7               // caps the backoff at about ten minutes
)

// TransferBackoff schedules attempts to transfer leadership to a preferred node. A failed attempt, for example to a
// node whose log was corrupt, stalls the group for an election timeout, so attempts back off exponentially.
type TransferBackoff struct {
	ready time.Time // when the target became able to lead
	tries int
}

// Due reports whether to attempt a transfer now. The target must have been ready for the settled
// duration, which doubles with each attempt.
func (w *TransferBackoff) Due(now time.Time, settled time.Duration, ready bool) bool {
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

// Successor returns the first candidate that can lead now, preferring nodes that are not drained.
// It returns 0 if there is none.
func Successor(p topology.Topology, st *shard.Status, candidates []uint64) (to uint64) {
	for _, id := range candidates {
		if !st.CanLead(id) && !equallyFull(st, id) {
			continue
		}
		if _, drained := p.Drained[id]; !drained {
			return id
		}
		if to == 0 {
			to = id
		}
	}
	return to
}

// equallyFull reports whether a replica lacks only the disk space to take over from a leader that lacks it too. Consumers
// need a leader even when all disks are full.
func equallyFull(st *shard.Status, id uint64) bool {
	own, _ := st.Peer(st.ID)
	p, _ := st.Peer(id)
	allFull := !slices.ContainsFunc(st.Peers, func(p shard.Peer) bool { return st.CanLead(p.ID) })
	return st.Leads && own.Full && allFull && !p.Learner && p.Unfit == "" && p.CaughtUp(st.Commit)
}

// Reachability tracks which nodes the meta group's leader cannot reach. The leader reports them, because a
// killed node cannot report itself.
type Reachability struct{ unreachable map[uint64]bool }

// Update returns the nodes that have become unreachable, and those that have become reachable again,
// since the last call.
func (w *Reachability) Update(st *shard.Status) (gone, back []uint64) {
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

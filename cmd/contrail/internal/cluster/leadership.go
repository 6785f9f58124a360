package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

const (
	SettledFor = 5 * time.Second // that a node must be heard of before it gets its group back
	termsMax   = 1000
	triesMax   = 7 // then one in about ten minutes
)

// Terms remember who led in which term, as far as this member knew; the newest termsMax of them.
type Terms struct {
	mu     sync.Mutex
	leader map[uint64]uint64
	terms  []uint64
}

func (r *Terms) Note(term, leader uint64) {
	if term == 0 || leader == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leader == nil {
		r.leader = map[uint64]uint64{}
	}
	if _, ok := r.leader[term]; !ok {
		r.terms = append(r.terms, term)
	}
	r.leader[term] = leader
	if len(r.terms) > termsMax {
		delete(r.leader, r.terms[0])
		r.terms = r.terms[1:]
	}
}

func (r *Terms) Of(term uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leader[term]
}

// Wish is that another node leads, as long as this one does. Each try holds up the group for an election time-out when
// the other does not take the office, as one whose log was damaged does not: so tries become rarer.
type Wish struct {
	ready time.Time // since when the other could
	tries int
}

func (w *Wish) Due(now time.Time, settled time.Duration, ready bool) bool {
	switch {
	case !ready:
		w.ready = time.Time{}
	case w.ready.IsZero():
		w.ready = now
	case now.Sub(w.ready) >= settled<<w.tries:
		w.ready, w.tries = time.Time{}, min(w.tries+1, triesMax)
		return true
	}
	return false
}

// Successor is the first of heirs that could lead now, one that is not drained if there is one; 0: none.
func Successor(p topology.Topology, st *shard.Status, heirs []uint64) (to uint64) {
	for _, id := range heirs {
		if !st.CanLead(id) {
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

// Watch is which nodes the leader of the meta group does not hear. A node that is killed says nothing of it itself.
type Watch struct{ silent map[uint64]bool }

// Look gives who is not heard any more, and who is heard again.
func (w *Watch) Look(st *shard.Status) (gone, back []uint64) {
	if !st.Leads {
		w.silent = nil // it is the next leader's to tell
		return nil, nil
	}
	if w.silent == nil {
		w.silent = map[uint64]bool{}
	}
	for _, p := range st.Peers {
		switch {
		case !p.Active && !w.silent[p.ID]:
			gone, w.silent[p.ID] = append(gone, p.ID), true
		case p.Active && w.silent[p.ID]:
			back = append(back, p.ID)
			delete(w.silent, p.ID)
		}
	}
	slices.Sort(gone)
	slices.Sort(back)
	return gone, back
}

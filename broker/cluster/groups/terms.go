package groups

import (
	"sync"
)

// Terms records the leader of each term, as observed by this replica. It keeps the newest maxTerms terms.
type Terms struct {
	mu     sync.Mutex
	leader map[uint64]uint64
	terms  []uint64
}

// Record records the leader of a term.
func (r *Terms) Record(term, leader uint64) {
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
	if len(r.terms) > maxTerms {
		delete(r.leader, r.terms[0])
		r.terms = r.terms[1:]
	}
}

// Leader returns the leader of a term, or 0 if it is unknown.
func (r *Terms) Leader(term uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leader[term]
}

const maxTerms = 1000

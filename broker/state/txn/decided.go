package txn

import "github.com/contrailmq/contrail/broker/state/entry"

// MaxDecided is the number of recent decisions that are remembered, so that a repeated request
// succeeds and a conflicting one is rejected with the actual outcome.
const MaxDecided = 1 << 16

// Decided is a transaction that has ended.
type Decided struct {
	Offset, Position int64
	AtMillis         int64
	Group            string // producer group
	Decision         entry.TxnDecision
	How              entry.TxnSource
}

// ring is a circular buffer of the most recent decisions, in log order.
type ring struct {
	all   []Decided
	first int             // index of the oldest decision, once the ring is full
	at    map[int64]int32 // maps a half message's offset to its index in all
}

func newRing() ring { return ring{at: map[int64]int32{}} }

func (r *ring) add(d Decided) {
	if len(r.all) < MaxDecided {
		r.at[d.Offset] = int32(len(r.all))
		r.all = append(r.all, d)
		return
	}
	delete(r.at, r.all[r.first].Offset)
	r.at[d.Offset] = int32(r.first)
	r.all[r.first] = d
	r.first = (r.first + 1) % MaxDecided
}

func (r *ring) find(offset int64) *Decided {
	i, ok := r.at[offset]
	if !ok {
		return nil
	}
	return &r.all[i]
}

// each calls f for every decision, oldest first.
func (r *ring) each(f func(*Decided)) {
	for i := range r.all {
		f(&r.all[(r.first+i)%len(r.all)])
	}
}

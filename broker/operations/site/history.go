package site

import (
	"github.com/contrailmq/contrail/broker/replica/shard"
)

// termsPerEpoch separates the raft terms of epochs: the first leader of epoch 2 has term 2,000,001.
const termsPerEpoch = 1_000_000

// A Promotion made a site the primary, and started an epoch.
type Promotion struct {
	Epoch  uint64 `json:"epoch"`
	Site   string `json:"site"`
	At     int64  `json:"at"` // Unix ms
	Forced bool   `json:"forced"`
	// The site had everything that was acknowledged before CompleteUntil, in Unix ms.
	CompleteUntil int64                `json:"completeUntil"`
	Members       []uint64             `json:"members"` // the nodes that hold the replicas at first
	Ends          map[string]shard.End `json:"ends"`    // the last inherited entry, by broker group
}

// Term returns the raft term in which the epoch starts.
func (p *Promotion) Term() uint64 { return p.Epoch * termsPerEpoch }

// History lists a cluster's promotions, the oldest first.
type History []Promotion

// Latest returns the last promotion, or the zero value.
func (h History) Latest() *Promotion {
	if len(h) == 0 {
		return &Promotion{}
	}
	return &h[len(h)-1]
}

// fork returns the promotion that kept the least of a broker group's log, of those that came after a term.
func (h History) fork(group string, term uint64) *Promotion {
	least := h.Latest()
	for i := len(h) - 1; i >= 0 && h[i].Term() > term; i-- {
		if h[i].Ends[group].Index <= least.Ends[group].Index {
			least = &h[i]
		}
	}
	return least
}

// selected returns the promotion of an epoch, or nil. Epoch 0 selects the latest forced promotion, or else the latest one.
func (h History) selected(epoch uint64) (found *Promotion) {
	for i, p := range h {
		if p.Epoch == epoch || epoch == 0 && (p.Forced || found == nil || !found.Forced) {
			found = &h[i]
		}
	}
	return found
}

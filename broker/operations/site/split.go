package site

import (
	"slices"
	"time"
)

// This file tells whether the other site may be serving clients too.

// maxSilence is how long the other site may be out of contact before it could have been promoted unnoticed. It allows for a few polls.
const maxSilence = 5 * time.Second

// standbyAsOf returns the latest time at which a majority of the other site was a standby in an epoch, or the zero time.
func standbyAsOf(peers []*peer, epoch uint64) time.Time {
	var times []time.Time
	var ids []uint64 // two addresses may lead to one node
	majority := 1
	for _, p := range peers {
		if r := p.report; p.remote && r != nil && r.Standby && r.Epoch == epoch && r.isMember() && !slices.Contains(ids, r.Node) {
			times, ids, majority = append(times, p.at), append(ids, r.Node), r.majority()
		}
	}
	if len(times) < majority {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)-majority]
}

// History returns the promotions up to the node's epoch.
func (a *Agent) History() History {
	if a == nil {
		return nil
	}
	return a.self.History
}

// Fenced returns the epochs of the forced promotions whose old site serves no clients: most of its nodes have become a standby, or
// the operator has removed site.peer.
func (a *Agent) Fenced() (epochs []uint64) {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.self.History {
		if p.Forced && (a.self.Peer == "" || !standbyAsOf(a.peers, a.self.Epoch).IsZero()) {
			epochs = append(epochs, p.Epoch)
		}
	}
	return epochs
}

// UnconfirmedSince returns the time since which a primary has not heard that the other site is still its standby, in Unix ms. It
// returns 0 if it has just heard that, or if there is no other site.
func (a *Agent) UnconfirmedSince() int64 {
	if a == nil || a.self.Peer == "" {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	since := standbyAsOf(a.peers, a.self.Epoch)
	if time.Since(since) < maxSilence {
		return 0
	}
	if since.IsZero() {
		since = a.opened
	}
	return since.UnixMilli()
}

// PrimaryNameServers returns the name servers of the other site, if a node there has just responded as the primary.
func (a *Agent) PrimaryNameServers() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.peers {
		if p.remote && a.currentLocked(p) && !p.report.Standby {
			return p.report.NameServers
		}
	}
	return nil
}

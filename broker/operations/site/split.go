package site

import (
	"slices"
	"time"
)

// This file tells whether the other site may be serving clients too.

// maxSilence is how long the other site may be out of contact before it could have been promoted unnoticed. It allows for a few polls.
const maxSilence = 5 * time.Second

// standbyAsOf returns the latest time at which a majority of the other site was a standby in an epoch, or the zero time.
func standbyAsOf(peers []*Peer, epoch uint64) time.Time {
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

// fenced implements Agent.Fenced.
func (r *Role) fenced() (epochs []uint64) {
	for _, p := range r.self.History {
		if p.Forced && (r.self.Peer == "" || !standbyAsOf(r.peers, r.self.Epoch).IsZero()) {
			epochs = append(epochs, p.Epoch)
		}
	}
	return epochs
}

// unconfirmedSince implements Agent.UnconfirmedSince.
func (r *Role) unconfirmedSince(now time.Time) int64 {
	since := standbyAsOf(r.peers, r.self.Epoch)
	if r.self.Peer == "" || now.Sub(since) < maxSilence {
		return 0
	}
	if since.IsZero() {
		since = r.opened
	}
	return since.UnixMilli()
}

// primaryNameServers implements Agent.PrimaryNameServers.
func (r *Role) primaryNameServers() []string {
	for _, p := range r.peers {
		if p.remote && r.current(p) && !p.report.Standby {
			return p.report.NameServers
		}
	}
	return nil
}

package shard

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A transfer that was requested while a replica was down makes it the leader right after its start, perhaps with a wrong clock.
func TestANewLeaderWaitsToCompareItsClock(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters []uint64
		ticks  int
		waits  bool
	}{
		{"just started", []uint64{1, 2, 3}, 0, true},
		{"the others send no reports", []uint64{1, 2, 3}, successorTicks, false},
		{"alone", []uint64{1}, 0, false},
	} {
		r := &reporting{env: &env{}, raftState: &raftState{}, tally: &tally{reports: map[uint64]*report{1: {}}}, ticks: c.ticks}
		r.opts.PeerMessage = func(uint64, PeerMessageKind, []byte) {}
		r.id, r.conf = 1, &pb.ConfState{Voters: c.voters}
		if got := r.awaitsFirstReport(); got != c.waits {
			t.Errorf("%s: waits = %v", c.name, got)
		}
	}
}

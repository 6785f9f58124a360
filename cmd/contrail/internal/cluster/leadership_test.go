package cluster

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

func TestReachabilityReportsEachChangeOnce(t *testing.T) {
	st := func(leads bool, unreachable ...uint64) *shard.Status {
		s := &shard.Status{ID: 1, Leads: leads}
		for id := uint64(1); id <= 3; id++ {
			s.Peers = append(s.Peers, shard.Peer{ID: id, Active: !slices.Contains(unreachable, id)})
		}
		return s
	}
	w := &Reachability{}
	for i, step := range []struct {
		st         *shard.Status
		gone, back []uint64
	}{
		{st(false, 2), nil, nil},
		{st(true, 2), []uint64{2}, nil},
		{st(true, 2), nil, nil},
		{st(true, 2, 3), []uint64{3}, nil},
		{st(true), nil, []uint64{2, 3}},
		{st(true, 3), []uint64{3}, nil},
		{st(false), nil, nil},
		{st(true), nil, nil}, // the intervening leader has already reported node 3 as reachable
	} {
		if gone, back := w.Update(step.st); !slices.Equal(gone, step.gone) || !slices.Equal(back, step.back) {
			t.Errorf("step %d: got unreachable %v, reachable again %v", i, gone, back)
		}
	}
}

func TestSuccessorOnFullDisks(t *testing.T) {
	for full, want := range map[[3]bool]uint64{{true, true, true}: 2, {true, true, false}: 3, {false, true, true}: 0} {
		st := &shard.Status{ID: 1, Leads: true}
		for i, isFull := range full {
			st.Peers = append(st.Peers, shard.Peer{ID: uint64(i + 1), Active: true, State: shard.StateReplicating, Full: isFull})
		}
		if got := Successor(topology.Topology{}, st, []uint64{2, 3}); got != want {
			t.Errorf("full disks %v: got node %d, want %d", full, got, want)
		}
	}
}

package change

import (
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

func TestReachabilityReportsEachChangeOnce(t *testing.T) {
	st := func(leads bool, unreachable ...uint64) *shard.Status {
		s := &shard.Status{ID: 1, Leads: leads}
		for id := uint64(1); id <= 3; id++ {
			s.Peers = append(s.Peers, shard.Peer{ID: id, Active: !slices.Contains(unreachable, id)})
		}
		return s
	}
	w := &reachability{}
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

// Each failed leadership transfer stalls the group for about a second, so attempts must back off.
func TestLeaderTransferBacksOff(t *testing.T) {
	w, now, tries := &transferBackoff{}, time.Now(), 0
	for range 3600 {
		now = now.Add(time.Second)
		if w.Due(now, plan.SettledFor, true) {
			tries++
		}
	}
	if tries < 5 || tries > 15 {
		t.Fatalf("got %d attempts in an hour, want 5 to 15", tries)
	}
}

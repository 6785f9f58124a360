package node

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

// Each failed leadership transfer stalls the group for about a second, so attempts must back off.
func TestLeaderTransferBacksOff(t *testing.T) {
	w, now, tries := &cluster.TransferBackoff{}, time.Now(), 0
	for range 3600 {
		now = now.Add(time.Second)
		if w.Due(now, cluster.SettledFor, true) {
			tries++
		}
	}
	if tries < 5 || tries > 15 {
		t.Fatalf("got %d attempts in an hour, want 5 to 15", tries)
	}
}

// A stopping node avoids transferring its groups to a drained node, which is likely to stop next.
func TestSuccessorAvoidsDrainedNode(t *testing.T) {
	peer := func(id uint64) shard.Peer {
		return shard.Peer{ID: id, Match: 9, State: shard.StateReplicating, Active: true}
	}
	st := &shard.Status{ID: 1, Leads: true, Commit: 9, Peers: []shard.Peer{peer(1), peer(2), peer(3)}}
	p := topology.Topology{Drained: map[uint64]topology.Drain{2: {}}}
	if to := cluster.Successor(p, st, []uint64{2, 3}); to != 3 {
		t.Errorf("got successor %d, want 3", to)
	}
	st.Peers[2].Active = false
	if to := cluster.Successor(p, st, []uint64{2, 3}); to != 2 {
		t.Errorf("with only the drained node available: got successor %d, want 2", to)
	}
}

// The groups that a drained node led must be spread over the other nodes.
func TestSuccessorsAreSpread(t *testing.T) {
	n := &node{}
	for _, name := range []string{"broker-a", "broker-b", "broker-c", "broker-d"} {
		n.groups.Add(&groups.Replica{Name: name})
	}
	got := map[uint64]int{}
	for _, b := range n.groups.All() {
		got[n.successors(b.Name, 2, []uint64{3, 1, 2})[0]]++
	}
	if got[1] != 2 || got[3] != 2 {
		t.Errorf("got groups by node %v, want 2 each on nodes 1 and 3", got)
	}
	if successors := n.successors("broker-a", 2, []uint64{2}); len(successors) != 0 {
		t.Errorf("got successors %v for a group with one voter, want none", successors)
	}
}

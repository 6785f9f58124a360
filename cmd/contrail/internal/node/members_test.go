package node

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

// The leader handed its office each six seconds to a member that could not take it: each try held up the group for a
// second.
func TestTriesToMoveTheLeaderBackBecomeRarer(t *testing.T) {
	w, now, tries := &cluster.Wish{}, time.Now(), 0
	for range 3600 {
		now = now.Add(time.Second)
		if w.Due(now, cluster.SettledFor, true) {
			tries++
		}
	}
	if tries < 5 || tries > 15 {
		t.Fatalf("%d tries in an hour", tries)
	}
}

// A node that stops must not hand its groups to one that is drained, because that is likely to stop next.
func TestDrainedNodeIsNoSuccessor(t *testing.T) {
	peer := func(id uint64) shard.Peer {
		return shard.Peer{ID: id, Match: 9, State: shard.StateReplicating, Active: true}
	}
	st := &shard.Status{ID: 1, Leads: true, Commit: 9, Peers: []shard.Peer{peer(1), peer(2), peer(3)}}
	p := topology.Topology{Drained: map[uint64]topology.Drain{2: {}}}
	if to := cluster.Successor(p, st, []uint64{2, 3}); to != 3 {
		t.Errorf("node %d gets the group", to)
	}
	st.Peers[2].Active = false
	if to := cluster.Successor(p, st, []uint64{2, 3}); to != 2 {
		t.Errorf("node %d gets the group when no other is there", to)
	}
}

// What one node led went to one other node when it was drained.
func TestWhatANodeLedIsSpread(t *testing.T) {
	n := &node{}
	for _, name := range []string{"broker-a", "broker-b", "broker-c", "broker-d"} {
		n.brokers.add(&broker{name: name})
	}
	got := map[uint64]int{}
	for _, b := range n.brokers.all() {
		got[n.heirs(b.name, 2, []uint64{3, 1, 2})[0]]++
	}
	if got[1] != 2 || got[3] != 2 {
		t.Errorf("groups by node: %v", got)
	}
	if heirs := n.heirs("broker-a", 2, []uint64{2}); len(heirs) != 0 {
		t.Errorf("heirs of a group of one: %v", heirs)
	}
}

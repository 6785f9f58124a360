package shard

import "testing"

// A leader with a full disk transfers leadership to a replica that has free space, instead of rejecting sends.
func TestLeaderWithFullDiskTransfersLeadership(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	first := n.awaitLeader()
	n.run(2 * diskReportEvery)
	n.disks[first].Capacity = n.disks[first].Used()
	n.run(minTransferInterval + 2*diskReportEvery)
	second := n.leader()
	if second == first || second == 0 {
		t.Fatalf("replica %d led with a full disk, and now %d leads", first, second)
	}
	if st := n.members[second].Status(); st.CanLead(first) {
		t.Error("CanLead is true for a replica with a full disk")
	}
	for id, disk := range n.disks { // with all disks full, leadership must not move
		if id != first {
			disk.Capacity = disk.Used()
		}
	}
	n.run(2 * diskReportEvery)
	last, term := n.leader(), n.members[second].Status().Term
	n.run(4 * minTransferInterval)
	if n.leader() != last || n.members[second].Status().Term != term {
		t.Errorf("all are full, and leadership went from %d (term %d) to %d", last, term, n.leader())
	}
	n.disks[first].Capacity = 0
	n.run(minTransferInterval + 2*diskReportEvery)
	if n.leader() != first {
		t.Errorf("only replica %d has free space, but %d leads", first, n.leader())
	}
}

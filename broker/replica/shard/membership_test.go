package shard

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The loop, not raft, leaves a joint configuration. Raft would do so with an entry that the loop did not form.
func TestJointConfigurationIsLeftExplicitly(t *testing.T) {
	cc := &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{}, {}}}
	requireExplicitLeave(cc)
	if auto, joint := cc.EnterJoint(); auto || !joint {
		t.Fatalf("joint %t, automatic leave %t; want true and false", joint, auto)
	}
}

// A removed replica must learn that its removal was committed, although the leader sends it nothing afterwards.
func TestRemovedReplicaLearnsOfRemoval(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	lead := n.awaitLeader()
	n.run(20)
	gone := lead%3 + 1
	done := removeReplica(t, n.members[lead], gone)
	for range 10 { // between two heartbeats
		n.turn()
	}
	n.run(50)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if v := n.members[lead].Status().Members.Voters; slices.Contains(v, gone) {
		t.Fatalf("the leader has %v", v)
	}
	if v := n.members[gone].Status().Members.Voters; slices.Contains(v, gone) {
		t.Fatalf("replica %d was removed but still has the voters %v", gone, v)
	}
}

// The status shows a membership change as soon as it is done, without waiting for a tick. Otherwise
// the next change would be validated against the old members.
func TestStatusShowsMembershipChangeAtOnce(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	lead := n.awaitLeader()
	n.run(20)
	gone := lead%3 + 1
	done := removeReplica(t, n.members[lead], gone)
	for range 10 {
		n.turn()
	}
	if len(done) == 0 {
		t.Fatal("the change is not done after 10 turns")
	}
	if v := n.members[lead].Status().Members.Voters; slices.Contains(v, gone) {
		t.Errorf("got voters %v after removing %d", v, gone)
	}
}

// NoLeaderSince is the time at which the leader was lost. Later failed elections do not change it.
func TestNoLeaderSince(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	if at := n.members[1].Status().NoLeaderSince; at != 0 {
		t.Errorf("before the first election: %d, want 0 (not known)", at)
	}
	lead := n.awaitLeader()
	n.run(20)
	last := n.members[lead]
	if at := last.Status().NoLeaderSince; at != 0 {
		t.Errorf("the leader's NoLeaderSince = %d, want 0", at)
	}
	others := n.members
	n.members = map[uint64]*Stepper{lead: last} // the others are cut off
	began := n.now
	for range 1000 {
		n.run(1)
		if last.Status().Lead == 0 {
			break
		}
	}
	lost := n.now.UnixMilli()
	n.run(500)
	if st := last.Status(); st.Lead != 0 || st.NoLeaderSince != lost || lost <= began.UnixMilli() {
		t.Errorf("isolated at %d: leader %d, no leader since %d, want %d", began.UnixMilli(), st.Lead, st.NoLeaderSince,
			lost)
	}
	n.members = others
	n.awaitLeader()
	n.run(20)
	if st := last.Status(); st.Lead == 0 || st.NoLeaderSince != 0 {
		t.Errorf("after reconnecting: leader %d, no leader since %d", st.Lead, st.NoLeaderSince)
	}
}

// removeReplica asks the leader to remove a replica, and returns a channel for the result.
func removeReplica(t *testing.T, leader *Stepper, id uint64) <-chan error {
	t.Helper()
	cc, err := proto.Marshal(&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeRemoveNode.Enum(),
		NodeId: &id}}})
	if err != nil {
		t.Fatal(err)
	}
	return leader.ChangeMembers(cc)
}

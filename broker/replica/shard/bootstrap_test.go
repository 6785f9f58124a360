package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// stop kills a replica and returns its disk.
func (n *trio) stop(id uint64) *vfs.Mem {
	disk := n.disks[id].Kill()
	delete(n.members, id)
	return disk
}

// Two replicas that lost their disks must not form a new, empty group, either by themselves or with the third replica
// that still has the data.
func TestTwoWipedReplicasDoNotFormGroup(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	l := n.awaitLeader()
	n.members[l].Command(entry.KindTopicPut, topicBody(t, "orders"))
	n.run(10)
	disk := n.stop(1)
	n.stop(2)
	n.stop(3)
	n.start(2, vfs.NewMem(), 1, 2, 3)
	n.start(3, vfs.NewMem(), 1, 2, 3)
	n.run(100)
	if got := n.leader(); got != 0 {
		t.Fatalf("replica %d leads an empty group", got)
	}
	n.start(1, disk, 1, 2, 3)
	n.run(100)
	if got := n.leader(); got != 0 {
		t.Fatalf("replica %d leads with votes from replicas that lost acknowledged entries", got)
	}
	if n.members[2].Bootstrapped() || n.members[3].Bootstrapped() || !n.members[1].Bootstrapped() {
		t.Error("want only replica 1 to be bootstrapped")
	}
}

// A replica that lost its disk stays out of the group, and the other two continue.
func TestWipedReplicaStaysOut(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	l := n.awaitLeader()
	lost := l%3 + 1
	n.stop(lost)
	n.start(lost, vfs.NewMem(), 1, 2, 3)
	n.run(100)
	if n.members[lost].Bootstrapped() || n.members[lost].Log().LastIndex() > 0 {
		t.Error("the wiped replica joined the group")
	}
	if n.leader() == 0 {
		t.Error("no leader")
	}
}

// A group bootstraps only after all initial members have been heard from, even if some of them restart in the
// meantime. After that, it no longer needs all of them.
func TestBootstrapNeedsAllInitialMembers(t *testing.T) {
	n := newTrio(t, 1, 2)
	n.run(50)
	if n.leader() != 0 {
		t.Fatal("two of three bootstrapped the group")
	}
	n.start(2, n.stop(2), 1, 2, 3)
	n.start(3, vfs.NewMem(), 1, 2, 3)
	n.run(2 * bootstrapEvery)
	n.start(3, n.stop(3), 1, 2, 3)
	n.awaitLeader()
	n.run(10)
	for id, m := range n.members {
		if !m.Bootstrapped() {
			t.Errorf("replica %d is not bootstrapped", id)
		}
	}
	disk := n.stop(1)
	n.awaitLeader()
	n.start(1, disk, 1, 2, 3)
	n.run(50)
	if l := n.leader(); n.members[1].Applied() != n.members[l].Applied() {
		t.Error("a restarted replica did not catch up")
	}
}

// A new node whose configuration does not list the initial members assumes that it is one of them. It must adopt the
// group's real initial members instead.
func TestAddedNodeIsNotInitialMember(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	n.awaitLeader()
	n.run(10)
	n.start(4, vfs.NewMem(), 1, 2, 3, 4)
	n.run(20)
	m := n.members[4]
	if !m.Bootstrapped() || !slices.Equal(m.conf.GetVoters(), []uint64{1, 2, 3}) {
		t.Fatalf("bootstrapped %t, voters %v", m.Bootstrapped(), m.conf.GetVoters())
	}
	n.start(4, n.stop(4), 1, 2, 3, 4)
	n.run(50)
	m = n.members[4]
	if !slices.Equal(m.conf.GetVoters(), []uint64{1, 2, 3}) || m.Status().Lead != 0 {
		t.Fatalf("after a restart: voters %v, leader %d", m.conf.GetVoters(), m.Status().Lead)
	}
}

func TestClosedShardDoesNotLead(t *testing.T) {
	s := open(t, vfs.NewMem())
	putTopic(t, s, "orders") // so that the loop has published its leadership
	for end := time.Now().Add(time.Minute); !s.Leads() && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	if !s.Leads() {
		t.Fatal("the shard did not become the leader")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if s.Leads() {
		t.Error("Leads is true after Close")
	}
}

package shard

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A leader with a full disk transfers leadership to a replica that has free space, instead of rejecting sends.
func TestLeaderWithFullDiskTransfersLeadership(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	first := n.awaitLeader()
	n.run(2 * diskReportEvery)
	n.disks[first].SetCapacity(n.disks[first].Used())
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
			disk.SetCapacity(disk.Used())
		}
	}
	n.run(2 * diskReportEvery)
	last, term := n.leader(), n.members[second].Status().Term
	n.run(4 * minTransferInterval)
	if n.leader() != last || n.members[second].Status().Term != term {
		t.Errorf("all are full, and leadership went from %d (term %d) to %d", last, term, n.leader())
	}
	n.disks[first].SetCapacity(0)
	n.run(minTransferInterval + 2*diskReportEvery)
	if n.leader() != first {
		t.Errorf("only replica %d has free space, but %d leads", first, n.leader())
	}
}

// propose returns the result of a guarded proposal that commits an offset, and copies a message if size is not 0.
func (g *keepingGroup) propose(size int) error {
	s, err := g.lead(), errors.New("no result")
	commit := entry.AppendOffset(nil, &entry.Offset{Group: "g", Topic: "clicks", Offset: 1})
	b := &Batch{Done: func(b *Batch) { err = b.Err },
		Proposal: &Proposal{Precondition: func(int64) error { return nil }, Commands: []Command{{entry.KindOffsets, commit}}}}
	if size > 0 {
		b.Put(Item{Queue: s.Index().Lookup("clicks").Queue(0)},
			&message.Draft{Topic: []byte("clicks"), Body: make([]byte, size), BornHost: host, StoreHost: host})
	}
	s.Submit(b)
	g.run(10)
	return err
}

// exhaust repeats work until there is no space for it, and returns how often it succeeded.
func (g *keepingGroup) exhaust(work func() error) (n int) {
	g.t.Helper()
	for ; n < 5000; n++ {
		if err := work(); errors.Is(err, ErrNoSpace) {
			return n
		} else if err != nil {
			g.t.Fatalf("after %d writes: %v", n, err)
		}
	}
	g.t.Fatal("the disk did not fill")
	return n
}

func TestClassesOfWorkStopInTurn(t *testing.T) {
	for name, c := range map[string]struct{ voters, full, down int }{
		"single": {1, 1, 0}, "all": {3, 3, 0}, "both followers": {3, 2, 0}, "the only follower": {3, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			g := newKeepingGroup(t, year, []uint64{1, 2, 3}[:c.voters]...)
			g.fill(40)
			for i := range c.full { // another program takes all the space
				id := (g.leader()+uint64(i))%uint64(c.voters) + 1
				g.disks[id].SetCapacity(g.disks[id].Used())
				if i < c.down {
					delete(g.members, id)
				}
			}
			g.run(2 * maxReportAge)
			g.exhaust(func() error { defer g.run(3); return g.sendTo(g.lead(), "clicks", 1000) })
			if n := g.exhaust(func() error { return g.propose(1000) }); n < 10 {
				t.Errorf("only %d retries were stored after sends had stopped", n)
			}
			if n := g.exhaust(func() error { return g.propose(0) }); n < 100 {
				t.Errorf("only %d acks were stored after retries had stopped", n)
			}
			g.restart(g.leader())
			g.keepFor("pay", 2*year)
			g.run(maxReportAge)
			if e, _ := g.lead().Catalog().Topic("pay"); e.KeepFor() != 2*year {
				t.Error("a command was not stored after an election on the full disks")
			}
			g.limit(Retention{Age: DefaultAge, Bytes: 4 * seglog.MinSegmentBytes})
			g.run(passTicks + maxReportAge)
			g.fill(6)
			g.expect("pay", 46)
		})
	}
}

func TestOneFullFollowerKeepsItsReserve(t *testing.T) {
	g := newKeepingGroup(t, year, 1, 2, 3)
	g.fill(40)
	full := g.leader()%3 + 1
	g.disks[full].SetCapacity(g.disks[full].Used())
	g.fill(20)
	if room := g.members[full].disk.room(); room[reserve.Redeliveries] < seglog.MinSegmentBytes/4 {
		t.Errorf("the follower has spent its reserve on sends: %v", room)
	}
	g.disks[full].SetCapacity(0)
	g.run(passTicks)
	g.expect("clicks", 60)
}

func TestBlockedReplicaReportsNoLeader(t *testing.T) {
	for _, voters := range [][]uint64{{1}, {1, 2, 3}} {
		g := newKeepingGroup(t, year, voters...)
		s := g.lead()
		s.membership.looping.Store(true)
		for !s.full.Load() { // until the reserve is empty
			s.membership.awaitSpace(vfs.ErrNoSpace)
		}
		single := len(voters) == 1
		if st := s.Status(); st.Leads != single || (st.Lead != 0) != single || st.Admits != reserve.Nothing {
			t.Errorf("%d voters: the status is %+v", len(voters), st)
		}
		g.run(3)
		g.fill(1)
	}
}

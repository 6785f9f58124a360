package shard

import (
	"encoding/json"
	"errors"
	"testing"
	"time"
)

func TestLeaderOnAnUnfitNodeHandsOver(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	first := n.awaitLeader()
	n.run(2 * reportEvery)
	n.members[first].SetNodeUnfit(true)
	n.run(2 * reportEvery)
	second := n.leader()
	if second == first || second == 0 {
		t.Fatalf("replica %d led on an unfit node, and now %d leads", first, second)
	}
	st := n.members[second].Status()
	if p, _ := st.Peer(first); st.CanLead(first) || p.Unfit != UnfitNode || p.Full {
		t.Errorf("the leader sees %+v", p)
	}
	if r := n.members[second].reporting.reports[first]; !r.whole() {
		t.Errorf("the report %+v would make an earlier release think that messages are missing", r)
	}
	for _, s := range n.members {
		s.SetNodeUnfit(true)
	}
	n.run(2 * reportEvery)
	last := n.awaitLeader()
	term := n.members[last].Status().Term
	n.run(20 * reportEvery)
	if n.leader() != last || n.members[last].Status().Term != term {
		t.Fatalf("all are unfit, and leadership went from %d (term %d) to %d", last, term, n.leader())
	}
	recovered := last%3 + 1
	n.members[recovered].SetNodeUnfit(false)
	n.run(4 * reportEvery)
	if n.leader() != recovered {
		t.Errorf("only replica %d is fit, but %d leads", recovered, n.leader())
	}
}

// An unfit node still serves its clients, unlike a leader with a full disk or a wrong clock.
func TestAnUnfitNodeIsTheLesserEvil(t *testing.T) {
	for name, harm := range map[string]func(n *trio, id uint64){
		"full disk":   func(n *trio, id uint64) { n.disks[id].SetCapacity(n.disks[id].Used()) },
		"wrong clock": func(n *trio, id uint64) { n.ahead[id] = time.Hour },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTrio(t, 1, 2, 3)
			first := n.awaitLeader()
			for id, s := range n.members {
				s.SetNodeUnfit(id != first)
			}
			n.run(2 * reportEvery)
			harm(n, first)
			n.run(minTransferInterval + 2*reportEvery)
			second := n.awaitLeader()
			n.run(4 * minTransferInterval)
			if second == first || n.leader() != second {
				t.Errorf("leadership went from %d to %d, and then to %d", first, second, n.leader())
			}
		})
	}
}

func TestAnEarlierReleaseIsToldThatTheDiskIsFull(t *testing.T) {
	s := reporting{tally: &tally{reports: map[uint64]*report{1: {}, 2: {}}}, unfit: UnfitNode}
	err := errors.Join(json.Unmarshal([]byte(`{"clock":1}`), s.reports[1]), json.Unmarshal([]byte(`{"nodeUnfit":false}`), s.reports[2]))
	if err != nil || !s.unfitUnknownTo(1) || s.unfitUnknownTo(2) {
		t.Errorf("earlier release: %t, this one: %t, %v", s.unfitUnknownTo(1), s.unfitUnknownTo(2), err)
	}
}

func TestAFailedReplicaKnowsNoLeader(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	leader := n.awaitLeader()
	for _, id := range []uint64{leader, leader%3 + 1} {
		s := n.members[id]
		s.fail(errors.New("read-only file system"))
		s.Turn()
		if st := s.Status(); !st.Halted || st.Lead != 0 || st.Leads || st.Peers != nil || st.NoLeaderSince == 0 {
			t.Errorf("replica %d of leader %d has %+v", id, leader, st)
		}
		for range 2 * stuckChecks {
			if s.CheckStuck() {
				t.Fatal("a failed replica also counts as stuck")
			}
		}
	}
}

func TestAStuckLeaderStopsClaimingToLead(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	s := n.members[n.awaitLeader()]
	for range 2 * stuckChecks {
		if n.run(1); s.CheckStuck() {
			t.Fatal("a replica that ticks counts as stuck")
		}
	}
	for i := 1; i <= 2*stuckChecks; i++ {
		stuck := s.CheckStuck()
		if st := s.Status(); stuck != (i >= stuckChecks) || st.Halted != stuck || st.Leads == stuck {
			t.Fatalf("check %d: stuck is %t, with %+v", i, stuck, st)
		}
	}
	if n.run(1); s.CheckStuck() || s.Status().Halted || !s.Leads() {
		t.Errorf("the loop continues, but has %+v", s.Status())
	}
}

package consensus

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func changeOf(what pb.ConfChangeType, id uint64) *pb.ConfChangeV2 {
	return &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: &what, NodeId: &id}}}
}

// changeMembers makes m the leader, proposes and applies a membership change, and returns the change's index.
func changeMembers(t *testing.T, m *member, cc *pb.ConfChangeV2) uint64 {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, 1))
	if err := m.node.Campaign(); err != nil {
		t.Fatal(err)
	}
	m.run(t, rng)
	if err := m.node.ProposeConf(cc); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		m.run(t, rng)
	}
	last := m.applied[len(m.applied)-1]
	if last.Type == pb.EntryNormal {
		t.Fatal("the change was not applied")
	}
	m.node.ApplyConfChange(cc)
	for range 20 {
		m.run(t, rng)
	}
	return last.Index
}

// The commit of a membership change is written to the hard state. After a restart, the member therefore computes
// quorums from the new membership instead of the one in its last checkpoint.
func TestMembershipCommitIsPersisted(t *testing.T) {
	disk := vfs.NewMem()
	m := newMember(t, 1, []uint64{1}, disk)
	index := changeMembers(t, m, changeOf(pb.ConfChangeAddLearnerNode, 2))
	log, err := seglog.Open(disk.Kill(),
		"log", seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true,
			Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if got := log.HardState().Commit; got < index {
		t.Fatalf("commit index after a restart = %d, want at least the change's index %d", got, index)
	}
}

// A leader that was removed steps down, so that another member can lead.
func TestRemovedLeaderStepsDown(t *testing.T) {
	m := newMember(t, 1, []uint64{1}, vfs.NewMem())
	changeMembers(t, m, changeOf(pb.ConfChangeAddLearnerNode, 2))
	demote := changeOf(pb.ConfChangeAddLearnerNode, 1)
	demote.Changes = append(demote.Changes, changeOf(pb.ConfChangeAddNode, 2).Changes...)
	if err := m.node.ProposeConf(demote); err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(2, 2))
	for range 20 {
		m.run(t, rng)
	}
	explicit := pb.ConfChangeTransitionJointExplicit
	demote.Transition = &explicit
	m.node.ApplyConfChange(demote)
	m.node.ApplyConfChange(&pb.ConfChangeV2{})
	for range 20 {
		m.run(t, rng)
	}
	if leads, _ := m.node.Leader(); leads {
		t.Fatal("the member still leads although it is not a voter")
	}
}

// If the disk fails in the middle of an append that contains a committed membership change, the log must not hold the
// change without its commit index. Otherwise the old membership could elect this member.
func TestMembershipChangeIsStoredWithItsCommit(t *testing.T) {
	disk, full := vfs.NewMem(), false
	log, err := seglog.Open(&vfs.Fault{FS: disk, Hook: func(op vfs.Op, _ string) error {
		if full && op == vfs.OpCreate {
			return vfs.ErrNoSpace
		}
		return nil
	}}, "log", seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	node, err := New(Options{
		ID: 2, ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}}, Log: log, Durable: true,
		Logger: slog.New(slog.DiscardHandler),
		Send:   func([]*pb.Message) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	full = true
	term, from, to, zero, commit := uint64(1), uint64(1), uint64(2), uint64(0), uint64(5)
	batch := []*pb.Entry{newEntry(1, 1, pb.EntryConfChangeV2, nil)}
	for i := range uint64(4) {
		batch = append(batch, newEntry(i+2, 1, pb.EntryNormal, make([]byte, 30_000)))
	}
	m := &pb.Message{Type: pb.MsgApp.Enum(), From: &from, To: &to, Term: &term, Index: &zero, LogTerm: &zero,
		Commit: &commit, Entries: batch}
	if err := node.Step(m); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = node.Process(func(Committed) error { return nil })
	}
	if !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatal(err)
	}
	again, err := seglog.Open(disk.Kill(),
		"log", seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	if again.LastIndex() == 0 || again.HardState().Commit == 0 {
		t.Fatalf("last index %d and commit index %d, want both above 0", again.LastIndex(), again.HardState().Commit)
	}
}

// A snapshot whose membership lacks a learner is withheld only from that learner. The other members still get it,
// because without them there may be no quorum to commit a newer one.
func TestSnapshotOmitsReceiver(t *testing.T) {
	to := func(id uint64) *pb.Message {
		conf := &pb.ConfState{Voters: []uint64{1, 2, 3}, Learners: []uint64{5}}
		return &pb.Message{Type: pb.MsgSnap.Enum(), To: &id,
			Snapshot: &pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: conf}}}
	}
	for id, want := range map[uint64]bool{2: false, 4: true, 5: false} {
		if got := snapshotOmitsReceiver(to(id)); got != want {
			t.Errorf("snapshotOmitsReceiver for member %d = %v", id, got)
		}
	}
}

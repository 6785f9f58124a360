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

// Raft panics when its storage cannot be read or is inconsistent. That must stop only this member, not the process.
func TestRaftPanicStopsOnlyTheMember(t *testing.T) {
	m := newMember(t, 1, []uint64{1}, vfs.NewMem())
	if err := m.node.guarded(func() error { panic("tocommit is out of range") }); err == nil {
		t.Fatal("the panic was not returned as an error")
	}
	if _, err := m.node.Process(nil); err == nil {
		t.Fatal("Process succeeded after a panic")
	}
}

// If raft panics after a storage read error, the returned error wraps the read error.
func TestPanicErrorWrapsReadError(t *testing.T) {
	m, broken := newMember(t, 1, []uint64{1}, vfs.NewMem()), errors.New("input/output error")
	err := m.node.guarded(func() error {
		_ = m.node.storage.readFailed(broken)
		panic("unexpected error")
	})
	if !errors.Is(err, broken) {
		t.Fatalf("got %v, want the read error", err)
	}
}

// Raft reads the term of the last entry on startup. If that entry is in a corrupt sealed segment, New returns the
// corruption error.
func TestCorruptionAtStartupIsReported(t *testing.T) {
	disk := vfs.NewMem()
	options := seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true,
		Log: slog.New(slog.DiscardHandler)}
	log, err := seglog.Open(disk, "log", options)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(3) {
		if _, err := log.Append(seglog.Entry{Index: i + 1, Term: 1, Data: make([]byte, 500)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.Roll(), log.Close(), disk.Remove("log/000000000001.ent"),
		disk.Flip("log/000000000001.seg", 500, 1)); err != nil {
		t.Fatal(err)
	}
	log, err = seglog.Open(disk, "log", options)
	if err != nil {
		t.Fatal(err)
	}
	_, err = New(Options{ID: 1, ConfState: &pb.ConfState{Voters: []uint64{1, 2, 3}}, Log: log,
		Logger: slog.New(slog.DiscardHandler), Durable: true})
	if _, ok := errors.AsType[*seglog.CorruptError](err); !ok {
		t.Fatalf("%v", err)
	}
}

// The only voter may find a corrupt entry while reading for a learner. It reports the corruption once and keeps
// running.
func TestCorruptionDuringReplicationIsReported(t *testing.T) {
	disk, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 1))
	m := newMember(t, 1, []uint64{1}, disk)
	index := changeMembers(t, m, changeOf(pb.ConfChangeAddLearnerNode, 2))
	for range 5 {
		if err := m.node.Propose(make([]byte, 4000)); err != nil {
			t.Fatal(err)
		}
		m.run(t, rng)
	}
	for range 20 {
		m.run(t, rng)
	}
	if err := disk.Flip("log/000000000001.seg", 6000, 1); err != nil {
		t.Fatal(err)
	}
	from, to, term := uint64(2), uint64(1), m.node.term
	response := &pb.Message{Type: pb.MsgAppResp.Enum(), From: &from, To: &to, Term: &term, Index: &index}
	if err := m.node.Step(response); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		m.run(t, rng)
	}
	if damage := new(seglog.CorruptError); !errors.As(m.node.Damage(), &damage) {
		t.Fatal("the corruption was not reported")
	}
	if m.node.Damage() != nil {
		t.Fatal("the corruption was reported twice")
	}
}

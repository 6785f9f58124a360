package shard

import (
	"bytes"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Raft rejects a snapshot whose membership lacks the receiver, so adding a replica must trigger a new checkpoint.
func TestSnapshotIncludesNewReplica(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.opts.Send = func([]*pb.Message) {}
	fill(t, s)
	if _, err := s.snapshots.snapshot(); err != nil {
		t.Fatal(err)
	}
	id := uint64(2)
	body, err := proto.Marshal(
		&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}}})
	if err != nil {
		t.Fatal(err)
	}
	s.ChangeMembers(body)
	quiesce(t, s)
	if !s.SealPending() {
		t.Fatal("no checkpoint was started for the new replica")
	}
	for s.SealPending() {
		s.Seal()
	}
	if snap, err := s.snapshots.snapshot(); err != nil ||
		!slices.Contains(snap.GetMetadata().GetConfState().GetLearners(), id) {
		t.Fatalf("the snapshot is %v: %v", snap.GetMetadata(), err)
	}
}

// Once retention has removed a segment, the next offered snapshot does not list it.
func TestSnapshotOmitsDeletedSegments(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	fill(t, s)
	before, err := s.snapshots.snapshot()
	if err != nil {
		t.Fatal(err)
	}
	kept := s.Log().Segments()[2]
	if err := s.reclaimer.drop(kept.Seq, kept.FirstIndex, 2); err != nil {
		t.Fatal(err)
	}
	after, err := s.snapshots.snapshot()
	if err != nil || bytes.Equal(before.Data, after.Data) || bytes.Contains(after.Data, []byte(seglog.SegmentFile(1))) {
		t.Fatalf("snapshot after retention: %s (%v)", after.GetData(), err)
	}
}

package shard

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A member without its log drops appends. If it refused them, the leader would repeat them at once, for ever.
func TestAMemberWithoutItsLogIsNotDrawnIntoAppends(t *testing.T) {
	s := stepped(t, vfs.NewMem(), 1, 2, 3)
	s.catchUp = &catchUp{Index: 100}
	index := uint64(90)
	if !s.repairs.awaitsCatchUp(&pb.Message{Type: pb.MsgApp.Enum(), Index: &index}) {
		t.Fatal("an append behind entries that are lost is answered")
	}
	if !s.repairs.awaitsCatchUp(&pb.Message{Type: pb.MsgVote.Enum()}) {
		t.Fatal("it votes")
	}
}

// A repair may fail half-way on a full disk. A waiting checkpoint of the old log is not written beside the new one.
func TestARepairThatFailsLeavesNoCheckpoint(t *testing.T) {
	full := false
	disk := vfs.NewMem()
	s := stepped(t, &vfs.Fault{FS: disk, Hook: func(op vfs.Op, _ string) error {
		if full && op == vfs.OpAllocate {
			return vfs.ErrNoSpace
		}
		return nil
	}}, 1, 2, 3)
	s.applied.Store(5)
	waiting := sealJob{1, s.checkpoints.checkpoint(1), s.generation}
	full = true
	s.fail(&seglog.CorruptError{Segment: "000000000001.seg"})
	if !errors.Is(s.Failed(), vfs.ErrNoSpace) {
		t.Fatalf("the repair did not fail: %v", s.Failed())
	}
	_ = s.checkpoints.seal(waiting)
	if slices.Contains(disk.Names("data"), "data/checkpoint") {
		t.Fatal("the checkpoint of the old log is there")
	}
}

// A learner that lost its log gets another snapshot.
func TestALearnerIsGivenWhatItLost(t *testing.T) {
	var sent []*pb.Message
	s := stepped(t, vfs.NewMem())
	s.opts.Send = func(ms []*pb.Message) { sent = append(sent, ms...) }
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	s.conf = &pb.ConfState{Voters: []uint64{1}, Learners: []uint64{2}}
	s.repairs.onSnapshotNeeded(peerMessage{from: 2, body: make([]byte, 8)})
	for range 5 {
		quiesce(t, s)
		for s.SealPending() {
			s.Seal()
		}
	}
	s.repairs.sendNeededSnapshots()
	if len(sent) != 1 || sent[0].GetType() != pb.MsgSnap {
		t.Fatalf("sent: %v", sent)
	}
}

// A sealed segment without its sidecar is read while the state is recovered. Damage found then is repaired as well.
func TestDamageSeenWhileRecoveringIsRepaired(t *testing.T) {
	disk := vfs.NewMem()
	s := stepped(t, disk)
	fill(t, s)
	s.newest.Load().Voters = []uint64{1, 2, 3}
	if err := s.checkpoints.saveCheckpoint(s.newest.Load()); err != nil {
		t.Fatal(err)
	}
	disk = disk.Kill()
	if err := errors.Join(disk.Remove("data/000000000001.idx"), disk.Remove("data/000000000001.ent"),
		disk.Flip("data/000000000001.seg", 5000, 2)); err != nil {
		t.Fatal(err)
	}
	again, err := OpenStepped(Options{
		FS: disk, Dir: "data", ID: 1, Voters: []uint64{1, 2, 3}, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
		Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Send: func([]*pb.Message) {}, PeerMessage: func(uint64, PeerMessageKind, []byte) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	if !again.Repairing() || again.Log().LastIndex() != 0 {
		t.Fatalf("repairing %t, the log ends with entry %d", again.Repairing(), again.Log().LastIndex())
	}
}

// Segments of a snapshot have no entry table, so a reader may be the first to meet their damage. The loop hears of it.
func TestDamageThatAReaderMeetsIsTold(t *testing.T) {
	for name, read := range map[string]func(*Shard, int64) error{
		"ReadAt":   func(s *Shard, pos int64) error { return s.ReadAt(make([]byte, 100), pos) },
		"Contains": func(s *Shard, pos int64) error { _, _, err := s.Contains(pos); return err },
		"Message":  func(s *Shard, pos int64) error { _, err := s.Message(nil, pos, 100); return err },
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			s := stepped(t, disk)
			fill(t, s)
			pos := s.Log().Segments()[0].FirstPos
			disk = disk.Kill()
			if err := errors.Join(disk.Remove("data/000000000001.ent"),
				disk.Flip("data/000000000001.seg", 5000, 2)); err != nil {
				t.Fatal(err)
			}
			again := stepped(t, disk)
			var damage *seglog.CorruptError
			if err := read(again.Shard, pos); !errors.As(err, &damage) {
				t.Fatalf("reading gives %v", err)
			}
			if again.inbox.damage == nil {
				t.Error("the loop was not told")
			}
		})
	}
}

// A member with a full disk asks for a snapshot each second. Its leader ends a segment for the first request only: more
// would fill its own disk, or have retention by size drop messages.
func TestWhoAsksAgainGetsTheSameSnapshot(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	id := uint64(2)
	body, err := proto.Marshal(
		&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}}})
	if err != nil {
		t.Fatal(err)
	}
	s.ChangeMembers(body)
	var sent []*pb.Message
	s.opts.Send = func(ms []*pb.Message) {
		for _, m := range ms {
			if m.GetType() == pb.MsgSnap {
				sent = append(sent, m)
			}
		}
	}
	segments := 0
	for i := range 10 {
		s.repairs.onSnapshotNeeded(peerMessage{from: 2, body: make([]byte, 8)})
		for range 3 {
			quiesce(t, s)
			for s.SealPending() {
				s.Seal()
			}
			s.repairs.sendNeededSnapshots()
		}
		if n := len(s.Log().Segments()); i == 0 {
			segments = n
		} else if n > segments {
			t.Fatalf("%d segments after %d asks, %d after the first", n, i+1, segments)
		}
	}
	if len(s.repairs.needs) > 0 {
		t.Fatal("it was not given what it needs")
	}
}

// A group that shrank to one member keeps its only copy where it is, also when that is damaged.
func TestTheOnlyCopyIsNotPutAside(t *testing.T) {
	disk := vfs.NewMem()
	s := stepped(t, disk)
	fill(t, s)
	disk = disk.Kill()
	if err := errors.Join(disk.Remove("data/000000000001.idx"), disk.Remove("data/000000000001.ent"),
		disk.Flip("data/000000000001.seg", 5000, 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStepped(optionsOf(disk, 1, 2, 3)); err == nil {
		t.Fatal("it began anew")
	}
	for _, n := range disk.Names("data") {
		if strings.Contains(n, damagedDir) {
			t.Fatal("the only copy was put aside")
		}
	}
}

// A learner may have nothing yet, so the only voter has the only copy.
func TestALearnerIsNoOtherCopy(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.conf = &pb.ConfState{Voters: []uint64{1}, Learners: []uint64{2}}
	if s.repairs.canRepair(&seglog.CorruptError{Segment: "000000000001.seg"}) {
		t.Fatal("it would begin anew")
	}
}

// A follower takes its inbox again while it waits for its disk; reported damage stays reported.
func TestDamageIsNotForgottenWhenMoreIsTaken(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	n.led()
	s := n.members[1]
	s.inbox.damage = errors.New("damaged")
	s.drain(&s.inbox)
	s.drain(&s.inbox)
	if s.damage == nil {
		t.Fatal("what was said of damage is forgotten")
	}
}

package shard

import (
	"errors"
	"log/slog"
	"math/rand/v2"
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

// A replica that lost its log drops appends silently. If it rejected them, the leader would resend them in a tight
// loop.
func TestRepairingReplicaDropsAppendsAndVotes(t *testing.T) {
	s := stepped(t, vfs.NewMem(), 1, 2, 3)
	s.catchUp = &catchUp{Index: 100}
	index := uint64(90)
	if !s.repairs.awaitsCatchUp(&pb.Message{Type: pb.MsgApp.Enum(), Index: &index}) {
		t.Fatal("an append that follows lost entries was not dropped")
	}
	if !s.repairs.awaitsCatchUp(&pb.Message{Type: pb.MsgVote.Enum()}) {
		t.Fatal("a vote request was not dropped")
	}
}

// A repair can fail halfway on a full disk. A pending checkpoint of the old log must not be written next to the new
// log.
func TestFailedRepairLeavesNoCheckpoint(t *testing.T) {
	full := false
	disk := vfs.NewMem()
	s := stepped(t, &vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if full && op == vfs.OpCreate && strings.HasSuffix(name, ".prepared") {
			return vfs.ErrNoSpace
		}
		return nil
	}}, 1, 2, 3)
	s.applied.Store(5)
	waiting := sealJob{1, s.checkpoints.checkpoint(1), s.generation, s.registry.Save()}
	full = true
	s.fail(&seglog.CorruptError{Segment: "000000000001.seg"})
	if !errors.Is(s.Failed(), vfs.ErrNoSpace) {
		t.Fatalf("the repair did not fail: %v", s.Failed())
	}
	_ = s.checkpoints.seal(waiting)
	if slices.Contains(disk.Names("data"), "data/checkpoint") {
		t.Fatal("the old log's checkpoint was written")
	}
}

// A learner that lost its log gets another snapshot.
func TestLearnerGetsSnapshotForRepair(t *testing.T) {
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

// Recovery reads a sealed segment if its sidecar is missing. Corruption found at that point also starts a repair.
func TestCorruptionDuringRecoveryIsRepaired(t *testing.T) {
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

// Segments from a snapshot have no entry table, so a reader may be the first to find corruption in them. It must
// report it to the loop.
func TestReadersReportCorruption(t *testing.T) {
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
				t.Fatalf("got %v, want a CorruptError", err)
			}
			if again.inbox.damage == nil {
				t.Error("the corruption was not reported to the loop")
			}
		})
	}
}

// A replica with a full disk requests a snapshot every second. The leader ends a segment only for the first request.
// Doing so each time would fill its own disk, or make size-based retention delete messages.
func TestRepeatedRequestsReuseSnapshot(t *testing.T) {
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
			t.Fatalf("%d segments after %d requests, %d after the first", n, i+1, segments)
		}
	}
	if len(s.repairs.needs) > 0 {
		t.Fatal("the snapshot request is still pending")
	}
}

// A group that has shrunk to one replica must not move its log aside for a repair, because that is the only copy.
func TestOnlyCopyIsNotDiscarded(t *testing.T) {
	disk := vfs.NewMem()
	s := stepped(t, disk)
	fill(t, s)
	disk = disk.Kill()
	if err := errors.Join(disk.Remove("data/000000000001.idx"), disk.Remove("data/000000000001.ent"),
		disk.Flip("data/000000000001.seg", 5000, 2)); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStepped(optionsOf(disk, 1, 2, 3)); err == nil {
		t.Fatal("the replica opened despite its corrupt log")
	}
	for _, n := range disk.Names("data") {
		if strings.Contains(n, damagedDir) {
			t.Fatal("the only copy was moved aside")
		}
	}
}

// A learner may have no data yet, so it does not count as a copy from which the only voter could be repaired.
func TestLearnerDoesNotCountAsCopy(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.conf = &pb.ConfState{Voters: []uint64{1}, Learners: []uint64{2}}
	if s.repairs.canRepair(&seglog.CorruptError{Segment: "000000000001.seg"}) {
		t.Fatal("canRepair = true, want false")
	}
}

// A follower drains its inbox again while it waits for its disk. That must not erase an earlier corruption report.
func TestDrainKeepsCorruptionReport(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	n.awaitLeader()
	s := n.members[1]
	s.inbox.damage = errors.New("damaged")
	s.drain(&s.inbox)
	s.drain(&s.inbox)
	if s.damage == nil {
		t.Fatal("the corruption report was lost")
	}
}

// A replica whose whole directory is replaced by an older copy has no sign of that on its disk, but the leader knows.
func TestOldCopyOfAReplicaIsRepaired(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	leader := n.awaitLeader()
	follower := leader%3 + 1
	n.run(5)
	old := n.disks[follower].Crash(rand.New(rand.NewPCG(1, 1)))
	n.members[leader].Command(entry.KindTopicPut, topicBody(t, "orders"))
	n.run(5)
	n.start(follower, old, 1, 2, 3)
	n.run(100)
	if s := n.members[follower]; s.Failed() != nil || s.Repairing() || s.Index().Lookup("orders") == nil {
		t.Fatalf("failed %v, repairing %t, applied %d", s.Failed(), s.Repairing(), s.Applied())
	}
}

func TestRepairEndsOnlyWithEverythingThatMayHaveBeenAcknowledged(t *testing.T) {
	for _, c := range []struct {
		p           catchUp
		index, term uint64
		want        bool
	}{
		{catchUp{Index: 10, Term: 3}, 9, 3, false},
		{catchUp{Index: 10, Term: 3}, 10, 3, true},
		{catchUp{Index: 10, Term: 3}, 12, 2, false}, // the index was out of date
		{catchUp{Index: 10, Term: 3}, 8, 4, true},   // the last entries were never committed
		{catchUp{Index: 10}, 8, 4, false},
		{catchUp{Unknown: true}, 100, 100, false},
	} {
		if got := c.p.reached(c.index, c.term); got != c.want {
			t.Errorf("%+v at entry %d of term %d: got %t", c.p, c.index, c.term, got)
		}
	}
}

func TestDamageDuringTheBootstrapDoesNotEndIt(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	disk := n.disks[1].Kill()
	if err := disk.Remove("data/" + seglog.SegmentFile(1)); err != nil {
		t.Fatal(err)
	}
	n.start(1, disk, 1, 2, 3)
	if n.members[1].Bootstrapped() {
		t.Fatal("the replica considers itself bootstrapped")
	}
	n.awaitLeader()
}

// Whether a damaged checkpoint can be repaired depends on the group's current members, not on its initial ones.
func TestDamagedCheckpointIsRepairedFromTheCurrentMembers(t *testing.T) {
	for _, c := range []struct{ initial, current []uint64 }{{[]uint64{1}, []uint64{1, 2, 3}}, {[]uint64{1, 2, 3}, []uint64{1}}} {
		disk := vfs.NewMem()
		s := stepped(t, disk)
		fill(t, s)
		s.newest.Load().Voters = c.current
		_, err := s.log.DropBefore(s.log.Segments()[1].FirstIndex)
		if err = errors.Join(err, s.checkpoints.saveCheckpoint(s.newest.Load()), disk.Flip("data/checkpoint", 20, 1)); err != nil {
			t.Fatal(err)
		}
		again, err := OpenStepped(Options{
			FS: disk.Kill(), Dir: "data", ID: 1, Voters: c.initial, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
			Log:  slog.New(slog.DiscardHandler),
			Send: func([]*pb.Message) {}, PeerMessage: func(uint64, PeerMessageKind, []byte) {},
		})
		if repairs := err == nil && again.Repairing(); repairs != (len(c.current) > 1) {
			t.Errorf("%+v: repairing %t, %v", c, repairs, err)
		}
	}
}

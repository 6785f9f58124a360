package shard

import (
	"errors"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// pair is a leader, which is the only voter, and a new replica that needs a snapshot from it.
type pair struct {
	t          *testing.T
	leader     Stepper
	fresh      Stepper
	sent       []func() // messages in flight
	heartbeats int      // heartbeat responses from the new replica
	disk       *vfs.Mem // the new replica's disk
}

func newPair(t *testing.T) *pair {
	t.Helper()
	p := &pair{t: t, disk: vfs.NewMem()}
	p.leader = p.open(vfs.NewMem(), 1, &p.fresh)
	quiesce(t, p.leader)
	fill(t, p.leader)
	kept := p.leader.Log().Segments()[1]
	if err := p.leader.reclaimer.drop(kept.Seq, kept.FirstIndex, 1); err != nil {
		t.Fatal(err)
	}
	p.fresh = p.open(p.disk, 2, &p.leader)
	return p
}

func (p *pair) open(disk vfs.FS, id uint64, other *Stepper) Stepper {
	p.t.Helper()
	o := optionsOf(disk, 1)
	o.ID = id
	o.Send = func(ms []*pb.Message) {
		for _, m := range ms {
			if m.GetType() == pb.MsgHeartbeatResp {
				p.heartbeats++
			}
			sent := proto.Clone(m).(*pb.Message)
			p.sent = append(p.sent, func() { other.Receive(sent) })
		}
	}
	o.PeerMessage = func(_ uint64, k PeerMessageKind, b []byte) {
		p.sent = append(p.sent, func() { other.PeerMessage(id, k, b) })
	}
	s, err := OpenStepped(o)
	if err != nil {
		p.t.Fatal(err)
	}
	return s
}

// run advances both replicas by ticks. Fetched snapshots are verified only if verify is set.
func (p *pair) run(ticks int, verify bool) {
	p.t.Helper()
	for range ticks {
		p.leader.Tick(time.Now())
		p.fresh.Tick(time.Now())
		for range 20 {
			for _, s := range []Stepper{p.leader, p.fresh} {
				s.Turn()
				if s.Syncing() {
					s.EndSync()
				}
				for s.SealPending() {
					s.Seal()
				}
				if verify && s.VerifyPending() {
					s.VerifySnapshot()
				}
			}
			sent := p.sent
			p.sent = nil
			for _, arrive := range sent {
				arrive()
			}
		}
	}
	if err := errors.Join(p.leader.Failed(), p.fresh.Failed()); err != nil {
		p.t.Fatal(err)
	}
}

// addLearner adds the new replica to the group as a learner.
func (p *pair) addLearner() {
	p.t.Helper()
	id := uint64(2)
	body, err := proto.Marshal(
		&pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}}})
	if err != nil {
		p.t.Fatal(err)
	}
	p.leader.ChangeMembers(body)
}

func (p *pair) checkCaughtUp() {
	p.t.Helper()
	if got, want := p.fresh.Applied(), p.leader.Applied(); got != want {
		p.t.Fatalf("the new replica has applied entry %d of %d", got, want)
	}
}

// A snapshot that arrives while the disk is full does not stop the replica. It is installed once there is free space.
func TestSnapshotWaitsForDiskSpace(t *testing.T) {
	p := newPair(t)
	p.addLearner()
	p.run(30, false)
	if !p.fresh.VerifyPending() {
		t.Fatal("no snapshot was fetched")
	}
	p.disk.SetCapacity(p.disk.Used() + p.fresh.opts.SegmentBytes/2)
	p.run(200, true)
	if p.fresh.Applied() != 0 {
		t.Fatal("the disk was not full enough")
	}
	p.disk.SetCapacity(0)
	p.run(200, true)
	p.checkCaughtUp()
}

// Verifying a snapshot does not block the loop. The replica keeps responding to heartbeats, so that the leader does
// not offer the snapshot again.
func TestReplicaRespondsWhileVerifyingSnapshot(t *testing.T) {
	p := newPair(t)
	p.addLearner()
	p.run(30, false)
	if !p.fresh.VerifyPending() {
		t.Fatal("no snapshot was fetched")
	}
	before, offered := p.heartbeats, p.leader.snapshots.offered.Load()
	p.run(3*maxQuietTicks, false)
	if n := p.heartbeats - before; n < maxQuietTicks {
		t.Errorf("%d heartbeat responses in %d ticks", n, 3*maxQuietTicks)
	}
	if p.leader.snapshots.offered.Load() != offered {
		t.Error("the snapshot was offered again")
	}
	p.run(30, true)
	p.checkCaughtUp()
}

// The sidecars of a snapshot's segments are built during verification, so that installation does not have to build
// them.
func TestSidecarsAreBuiltBeforeSnapshotInstall(t *testing.T) {
	p := newPair(t)
	p.addLearner()
	p.run(30, false)
	p.fresh.VerifySnapshot()
	names := p.disk.Names("data/incoming")
	if !slices.Contains(names, "data/incoming/000000000002.idx") {
		t.Fatalf("incoming holds %v", names)
	}
	p.run(30, true)
	p.checkCaughtUp()
	for _, seg := range p.fresh.Log().Segments() {
		if seg.Sealed && !slices.Contains(p.disk.Names("data"), "data/"+sidecarOf(seg.Name)) {
			t.Errorf("segment %s has no sidecar", seg.Name)
		}
	}
	topic := p.fresh.Index().Lookup("orders")
	checkQueues(t, p.fresh.Shard, topic)
}

func sidecarOf(segment string) string {
	return segment[len("data/"):len(segment)-len(".seg")] + ".idx"
}

// Raft must never see a snapshot whose files were not verified, because it cannot back out of one.
func TestOversizedManifestIsRejected(t *testing.T) {
	p := newPair(t)
	p.addLearner()
	p.run(30, false)
	if !p.fresh.VerifyPending() {
		t.Fatal("no snapshot was fetched")
	}
	oversized := proto.Clone(p.fresh.snapshots.checking.message).(*pb.Message)
	oversized.Snapshot.Data = make([]byte, maxManifestBytes+1)

	p = newPair(t) // its learner has fetched nothing yet
	p.addLearner()
	if err := p.fresh.snapshots.snapshotOffered(oversized); err != nil {
		t.Fatal(err)
	}
	p.fresh.Turn()
	if err := p.fresh.Failed(); err != nil {
		t.Fatalf("the replica stopped: %v", err)
	}
	p.run(60, true)
	p.checkCaughtUp()
}

package shard

import (
	"errors"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// crowd restarts a replica on a disk that its files fill to 75%.
func (g *keepingGroup) crowd(id uint64) {
	disk := g.disks[id].Kill()
	disk.SetCapacity(disk.Used() * 4 / 3)
	g.start(id, disk, g.voters...)
}

// until runs the group until a condition holds. Meanwhile, replica id must leave space for other broker groups.
func (g *keepingGroup) until(id uint64, what string, done func(*Stepper) bool) {
	g.t.Helper()
	for range 50 * passTicks {
		if done(g.members[id]) {
			return
		}
		g.run(1)
		if g.members[id].disk.spare() == 0 {
			g.t.Fatalf("the disk filled before %s", what)
		}
	}
	g.t.Fatalf("timed out waiting for %s: %+v, %d bytes are missing", what, g.members[id].Status(), g.members[id].CopyLacks())
}

func (g *keepingGroup) awaitCopy(id uint64) {
	g.t.Helper()
	g.until(id, "the end of the copy", func(s *Stepper) bool {
		return g.leader() != 0 && !s.Repairing() && s.Applied() == g.members[g.leader()].Applied()
	})
	g.expect("clicks", g.readable(g.leader(), "clicks"))
}

// newOutdatedGroup returns a group with a stopped follower whose whole log has expired, and the other follower.
func newOutdatedGroup(t *testing.T, clicksStay bool, later int) (g *keepingGroup, away, other uint64) {
	g = newKeepingGroup(t, year, 1, 2, 3)
	if clicksStay {
		g.keepFor("clicks", year)
	}
	g.fill(90)
	g.run(passTicks)
	away = g.leader()%3 + 1
	delete(g.members, away)
	g.fill(9)
	g.age()
	g.fill(later)
	return g, away, away%3 + 1
}

func TestOutdatedReplicaCatchesUpOnACrowdedDisk(t *testing.T) {
	for clicksStay, later := range map[bool]int{false: 80, true: 1} {
		g, away, _ := newOutdatedGroup(t, clicksStay, later)
		g.crowd(away)
		g.awaitCopy(away)
		g.expect("pay", 99+later)
	}
}

func TestReplicaVotesAfterDeletingItsOutdatedLog(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		g, away, _ := newOutdatedGroup(t, false, 80)
		g.crowd(away)
		end := g.members[away].Log().LastIndex()
		term, _ := g.members[away].Log().Term(end)
		g.until(away, "the deletion", (*Stepper).Repairing)
		g.run(2)
		delete(g.members, g.leader())
		if restarts {
			g.restart(away)
		}
		if !g.members[away].repairs.awaitsCatchUp(&pb.Message{Type: pb.MsgVote.Enum(), LogTerm: &term, Index: new(end - 1)}) {
			t.Error("the replica would elect a candidate that lacks one of its entries")
		}
		g.awaitCopy(away)
		g.expect("pay", 179)
	}
}

func TestReplicaThatTheMajorityNeedsFreesOnlyDeletedMessages(t *testing.T) {
	g, away, other := newOutdatedGroup(t, false, 80)
	delete(g.members, other)
	g.run(maxReportAge)
	g.crowd(away)
	end := g.members[away].Log().LastIndex()
	g.until(away, "the snapshot", func(s *Stepper) bool {
		if s.Repairing() {
			t.Fatal("the replica has deleted one of the last two copies of the payments")
		}
		return s.Applied() > end
	})
	g.awaitCopy(away)
	g.expect("pay", 179)
}

func TestRepairOnACrowdedDisk(t *testing.T) {
	for _, file := range []string{"segment", "kept"} {
		t.Run(file, func(t *testing.T) {
			g := newKeepingGroup(t, year, 1, 2, 3)
			g.keepFor("clicks", year)
			g.fill(90)
			id, name := g.leader()%3+1, "data/"+seglog.SegmentFile(5)
			if file == "kept" {
				g.age()
				name = g.keptFiles(id)[1]
			}
			if err := g.disks[id].Remove(name); err != nil {
				t.Fatal(err)
			}
			g.crowd(id)
			g.until(id, "the repair", (*Stepper).Repairing)
			g.awaitCopy(id)
			g.expect("clicks", 90)
		})
	}
}

func TestDamagedFilesStayWhileAnotherReplicaIsDown(t *testing.T) {
	g := newKeepingGroup(t, year, 1, 2, 3)
	g.fill(90)
	id := g.leader()%3 + 1
	g.lead().wantSeal = true // without a majority, the leader cannot make a snapshot that reaches far enough
	delete(g.members, id)
	g.fill(6)
	if err := g.disks[id].Remove("data/" + seglog.SegmentFile(5)); err != nil {
		t.Fatal(err)
	}
	g.crowd(id)
	delete(g.members, id%3+1)
	for range 2 * maxReportAge { // hold back the request for a snapshot until the leader has noticed
		g.members[id].repairs.needTicks = 0
		g.run(1)
	}
	g.until(id, "the wait", func(s *Stepper) bool { return s.CopyLacks() > 0 })
	g.run(passTicks)
	if !slices.Contains(g.disks[id].Names("data"), "data/damaged/"+seglog.SegmentFile(1)) {
		t.Fatal("the damaged log was deleted")
	}
	g.restart(id%3 + 1)
	g.awaitCopy(id)
}

func TestCopyThatCannotFitTakesNoSpace(t *testing.T) {
	g, away, _ := newOutdatedGroup(t, false, 150)
	g.crowd(away)
	g.until(away, "the wait", func(s *Stepper) bool { return s.Repairing() && s.CopyLacks() > 0 })
	g.run(3 * passTicks)
	s := g.members[away]
	if names := g.disks[away].Names("data/incoming"); len(names) > 1 || s.CopyLacks() == 0 {
		t.Fatalf("it lacks %d bytes, and has fetched %v", s.CopyLacks(), names)
	}
	g.disks[away].SetCapacity(g.disks[away].Capacity() + s.CopyLacks() + 2*seglog.MinSegmentBytes) // the reserve grows with the first messages
	g.awaitCopy(away)
	if s.CopyLacks() != 0 {
		t.Error("the replica still reports that it waits")
	}
}

// Every change to a directory fails three times for lack of space, which is more than the reserve's file system retries.
func TestRepairOutlastsAFullDisk(t *testing.T) {
	g := newKeepingGroup(t, year, 1, 2, 3)
	g.fill(9)
	id, full, failures, change := g.leader()%3+1, false, map[string]int{}, g.change
	g.change = func(o *Options) {
		change(o)
		o.FS = &vfs.Fault{FS: o.FS, Hook: func(op vfs.Op, name string) error {
			if !full || op != vfs.OpRename || strings.Contains(name, ".idx") || failures[name] == 3 {
				return nil
			}
			failures[name]++
			return vfs.ErrNoSpace
		}}
	}
	g.restart(id)
	g.run(5)
	full = true
	g.members[id].membership.looping.Store(true)
	g.members[id].fail(&seglog.CorruptError{Segment: seglog.SegmentFile(1)})
	g.run(3 * passTicks)
	g.awaitCopy(id)
	if len(failures) == 0 {
		t.Fatal("nothing failed")
	}
}

func TestMirrorFreesWhatThePrimaryHasDeleted(t *testing.T) {
	g := newKeepingGroup(t, year, 1)
	g.fill(9)
	g.age()
	g.fill(30)
	change := g.change
	g.change = func(o *Options) { change(o); o.Mirror = true }
	g.restart(1)
	g.run(passTicks)
	s := g.members[1]
	pos := s.Log().Segments()[6].FirstPos
	s.FreeBefore(pos)
	g.run(2 * passTicks)
	if err := s.Log().ReadAt(make([]byte, 1), pos-100); s.Log().FirstPos() != pos || !errors.Is(err, seglog.ErrCompacted) {
		t.Errorf("the log starts at %d, want %d: %v", s.Log().FirstPos(), pos, err)
	}
	g.expect("pay", 39)
}

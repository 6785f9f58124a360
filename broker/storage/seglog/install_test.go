package seglog

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// send copies the sealed segments of one log into the incoming directory of another.
func send(t *testing.T, from, to *Log) (first, last uint64) {
	t.Helper()
	segs := from.Segments()
	for _, s := range segs[:len(segs)-1] {
		end, err := from.SegmentEnd(s.Seq)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, end)
		if err := from.ReadSegment(s.Seq, b, 0); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFileAtomic(to.fs, filepath.Join(to.IncomingDir(), SegmentFile(s.Seq)), b); err != nil {
			t.Fatal(err)
		}
	}
	return segs[0].Seq, segs[len(segs)-2].Seq
}

// An entry without data is valid even if its header ends the file.
func TestEmptyEntryAtEndOfFile(t *testing.T) {
	from, to := mustOpen(t, vfs.NewMem()), mustOpen(t, vfs.NewMem())
	appendAndSync(t, from, 3, 100)
	appendAndSync(t, from, 1, 0)
	if err := from.Roll(); err != nil {
		t.Fatal(err)
	}
	first, last := send(t, from, to)
	if _, err := to.CheckIncoming(first, last, Check{}); err != nil {
		t.Fatal(err)
	}
}

// Incoming segments are verified before the install starts, so the old log stays usable if they are corrupt.
func TestDamagedSegmentsAreNotInstalled(t *testing.T) {
	from, disk := mustOpen(t, vfs.NewMem()), vfs.NewMem()
	appendAndSync(t, from, 3, 100)
	if err := from.Roll(); err != nil {
		t.Fatal(err)
	}
	to := mustOpen(t, disk)
	appendAndSync(t, to, 1, 10)
	first, last := send(t, from, to)
	if err := disk.Flip(filepath.Join(to.IncomingDir(), SegmentFile(1)), SegmentHeaderSize+200, 3); err != nil {
		t.Fatal(err)
	}
	var damage *CorruptError
	if _, err := to.CheckIncoming(first, last, Check{}); !errors.As(err, &damage) {
		t.Fatalf("CheckIncoming of a corrupt segment: got %v, want a CorruptError", err)
	}
	appendAndSync(t, to, 1, 10)
}

// An install removes segments and their sidecars, but keeps other files, such as the state of a repair.
func TestInstallKeepsOtherFiles(t *testing.T) {
	from, disk := mustOpen(t, vfs.NewMem()), vfs.NewMem()
	appendAndSync(t, from, 3, 100)
	if err := from.Roll(); err != nil {
		t.Fatal(err)
	}
	to := mustOpen(t, disk)
	if err := vfs.WriteFileAtomic(disk, "log/repair", []byte("{}")); err != nil {
		t.Fatal(err)
	}
	first, last := send(t, from, to)
	in, err := to.CheckIncoming(first, last, Check{})
	if err == nil {
		err = to.Install(in, nil)
	}
	if err != nil || to.LastIndex() != 3 {
		t.Fatalf("last index after the install = %d, want 3; error: %v", to.LastIndex(), err)
	}
	if !slices.Contains(disk.Names("log"), "log/repair") {
		t.Fatal("the install removed the repair file")
	}
}

// A process may be killed after removing the install marker but before syncing the directory. A later power loss must
// not bring the marker back, because by then the incoming directory may hold unverified segments of another install.
func TestInstallMarkerRemovalIsDurable(t *testing.T) {
	from, disk := mustOpen(t, vfs.NewMem()), vfs.NewMem()
	appendAndSync(t, from, 3, 100)
	if err := from.Roll(); err != nil {
		t.Fatal(err)
	}
	removed := false
	to := mustOpen(t, &vfs.Fault{FS: disk, Hook: func(op vfs.Op, name string) error {
		if removed {
			return errors.New("killed")
		}
		removed = op == vfs.OpRemove && name == filepath.Join("log", markerName)
		return nil
	}})
	first, last := send(t, from, to)
	in, err := to.CheckIncoming(first, last, Check{})
	if err != nil {
		t.Fatal(err)
	}
	if err := to.Install(in, nil); err == nil || !removed {
		t.Fatal("the install was not interrupted", err)
	}
	disk = disk.Kill()
	mustOpen(t, disk)
	for seed := range uint64(10) {
		if after := disk.Crash(rand.New(rand.NewPCG(seed, 1))); slices.Contains(after.Names("log"), "log/"+markerName) {
			t.Fatal("the install marker reappeared after a power loss")
		}
	}
}

// A full disk cannot interrupt an install, because CheckIncoming reserves all the space that it needs.
func TestInstallReservesSpace(t *testing.T) {
	from, disk := mustOpen(t, vfs.NewMem()), vfs.NewMem()
	appendAndSync(t, from, 3, 100)
	if err := from.Roll(); err != nil {
		t.Fatal(err)
	}
	to := mustOpen(t, disk)
	appendAndSync(t, to, 1, 10)
	first, last := send(t, from, to)
	disk.SetCapacity(disk.Used() + MinSegmentBytes/2)
	if _, err := to.CheckIncoming(first, last, Check{}); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("CheckIncoming on a full disk: got %v, want ErrNoSpace", err)
	}
	appendAndSync(t, to, 1, 10) // the old log is still writable
	disk.SetCapacity(0)
	in, err := to.CheckIncoming(first, last, Check{})
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(disk.Used())
	if err := to.Install(in, nil); err != nil {
		t.Fatalf("Install on a disk that filled up after CheckIncoming: %v", err)
	}
	if to.LastIndex() != 3 || to.Failed() != nil {
		t.Fatalf("last index = %d and log error = %v, want 3 and nil", to.LastIndex(), to.Failed())
	}
}

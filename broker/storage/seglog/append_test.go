package seglog

import (
	"syscall"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// hookedFS is a file system that passes all writes to newly created files through the write function.
type hookedFS struct {
	vfs.FS
	write func(f vfs.File, b []byte, off int64) (int, error)
}

type hookedFile struct {
	vfs.File
	fs hookedFS
}

func (x hookedFS) Create(name string) (vfs.File, error) {
	f, err := x.FS.Create(name)
	return hookedFile{f, x}, err
}

func (f hookedFile) WriteAt(b []byte, off int64) (int, error) { return f.fs.write(f.File, b, off) }

// fullDisk returns a file system on which the next *full writes store half of their data and then fail with ENOSPC.
func fullDisk(fs vfs.FS, full *int) hookedFS {
	return hookedFS{fs, func(f vfs.File, b []byte, off int64) (int, error) {
		if *full == 0 {
			return f.WriteAt(b, off)
		}
		*full--
		n, _ := f.WriteAt(b[:len(b)/2], off)
		return n, syscall.ENOSPC
	}}
}

// A copy-on-write file system can run out of space even within a preallocated file. The log must retry the write and
// lose no entry.
func TestWriteIsRetriedOnFullDisk(t *testing.T) {
	full, calls := 0, 0
	disk := fullDisk(vfs.NewMem(), &full)
	o := small
	o.Full = func(err error) bool { calls++; return vfs.IsNoSpace(err) }
	l, err := Open(disk, "log", o)
	if err != nil {
		t.Fatal(err)
	}
	appendAndSync(t, l, 3, 5000)
	full = 2
	appendAndSync(t, l, 3, 5000)
	if calls != 2 || l.Failed() != nil {
		t.Fatalf("Full was called %d times and the log's error is %v, want 2 and nil", calls, l.Failed())
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	again := mustOpen(t, disk.FS)
	defer again.Close()
	if again.LastIndex() != 6 {
		t.Errorf("last index = %d, want 6", again.LastIndex())
	}
}

// A former leader whose disk is full waits for space to truncate its log, and does not stop.
func TestTruncationWaitsForSpace(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 3, 100)
	disk.SetCapacity(disk.Used())
	waits := 0
	l.opts.Full = func(error) bool {
		if waits++; waits == 3 {
			disk.SetCapacity(0)
		}
		return true
	}
	if err := l.TruncateFrom(2); err != nil || waits != 3 {
		t.Fatalf("got %v after %d waits, want no error after 3", err, waits)
	}
	appendAndSync(t, l, 1, 10)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if last := mustOpen(t, disk).LastIndex(); last != 2 {
		t.Errorf("the last entry is %d, want 2", last)
	}
}

// On a copy-on-write file system, even overwriting the watermark needs space.
func TestLoweringTheWatermarkWaitsForSpace(t *testing.T) {
	full := 0
	l := mustOpen(t, fullDisk(vfs.NewMem(), &full))
	appendAndSync(t, l, 3, 100)
	full, l.opts.Full = 2, func(error) bool { return true }
	if err := l.TruncateFrom(2); err != nil {
		t.Fatal(err)
	}
	if index, err := SyncedIndex(l.fs, l.dir); index != 1 || err != nil {
		t.Errorf("the watermark is at entry %d, %v; want 1", index, err)
	}
}

// Another broker group on the same disk can take the space that HasSpace saw.
func TestRollWaitsForSpace(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 3, 100)
	disk.SetCapacity(disk.Used())
	l.opts.Full = func(error) bool { disk.SetCapacity(0); return true }
	if err := l.Roll(); err != nil || disk.Capacity() != 0 {
		t.Fatalf("got %v and capacity %d, want no error after a wait", err, disk.Capacity())
	}
	appendAndSync(t, l, 1, 10)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if l = mustOpen(t, disk); l.LastIndex() != 4 || len(l.Segments()) != 2 {
		t.Errorf("the log has %d entries in %d segments, want 4 in 2", l.LastIndex(), len(l.Segments()))
	}
}

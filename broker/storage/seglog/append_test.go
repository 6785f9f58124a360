package seglog

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// hooked is a file system whose new files are written by write.
type hooked struct {
	vfs.FS
	write func(f vfs.File, b []byte, off int64) (int, error)
}

type hookedFile struct {
	vfs.File
	fs hooked
}

func (x hooked) Create(name string) (vfs.File, error) {
	f, err := x.FS.Create(name)
	return hookedFile{f, x}, err
}

func (f hookedFile) WriteAt(b []byte, off int64) (int, error) { return f.fs.write(f.File, b, off) }

// tight is a file system whose next full writes find no space, after half of each was made.
func tight(fs vfs.FS, full *int) hooked {
	return hooked{fs, func(f vfs.File, b []byte, off int64) (int, error) {
		if *full == 0 {
			return f.WriteAt(b, off)
		}
		*full--
		n, _ := f.WriteAt(b[:len(b)/2], off)
		return n, unix.ENOSPC
	}}
}

// A file system that copies on write needs space also for what was allocated. The log waits for it, and goes on with
// every entry.
func TestAWriteWithoutSpaceIsMadeAgain(t *testing.T) {
	full, asked := 0, 0
	disk := tight(vfs.NewMem(), &full)
	o := small
	o.Full = func(err error) bool { asked++; return vfs.NoSpace(err) }
	l, err := Open(disk, "log", o)
	if err != nil {
		t.Fatal(err)
	}
	entries(t, l, 3, 5000)
	full = 2
	entries(t, l, 3, 5000)
	if asked != 2 || l.Failed() != nil {
		t.Fatalf("asked %d times, %v", asked, l.Failed())
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	again := mustOpen(t, disk.FS)
	defer again.Close()
	if again.LastIndex() != 6 {
		t.Errorf("%d of 6 entries are there", again.LastIndex())
	}
}

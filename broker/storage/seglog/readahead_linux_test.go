package seglog

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// writtenByThread returns the bytes of the page cache that the calling thread has made dirty.
func writtenByThread(t *testing.T) (n int64) {
	text, err := os.ReadFile("/proc/thread-self/io")
	if err != nil {
		t.Skipf("this kernel does not count writes: %v", err)
	}
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// Reading the active segment from the disk, as a follower or a recovery does, must not make later appends dirty more than
// their own pages. The test can fail only on a file system with large folios.
func TestReadsDoNotInflateAppends(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, options := t.TempDir(), Options{SegmentBytes: 32 << 20, Foreground: true}
	l, err := Open(vfs.OS{}, dir, options)
	must(err)
	defer func() { l.Close() }()
	appendSynced := func(entries, bytes int) {
		for range entries {
			_, err := l.Append(Entry{Index: l.LastIndex() + 1, Term: 1, Data: make([]byte, bytes)})
			must(err)
			must(l.Sync())
		}
	}
	check := func(after string) {
		const entries, mostPerEntry = 20, 64 << 10
		before := writtenByThread(t)
		appendSynced(entries, 1000)
		if each := (writtenByThread(t) - before) / entries; each > mostPerEntry {
			t.Errorf("after %s, an entry of 1,000 bytes counts as %d written bytes", after, each)
		}
	}
	evict := func() {
		f, err := os.Open(l.active.name)
		must(err)
		defer f.Close()
		must(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	}
	appendSynced(1000, 4000)
	evict()
	for next := uint64(1); next <= l.LastIndex(); {
		next, err = l.ReadThrough(next, l.LastIndex(), 64<<10, func(Record) error { return nil })
		must(err)
	}
	check("a read")

	evict()
	must(l.Close())
	l, err = Open(vfs.OS{}, dir, options)
	must(err)
	check("a recovery")
}

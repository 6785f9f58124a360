package seglog

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// zeroCountingFS counts how many times zero-filling of a file starts.
type zeroCountingFS struct {
	vfs.FS
	n *atomic.Int64
}

type zeroCountingFile struct {
	vfs.File
	n *atomic.Int64
}

func (z zeroCountingFS) Create(name string) (vfs.File, error) {
	f, err := z.FS.Create(name)
	return zeroCountingFile{f, z.n}, err
}

func (z zeroCountingFile) Zero(from, to int64) error {
	if from == 0 {
		z.n.Add(1)
	}
	return z.File.Zero(from, to)
}

// awaitPrepared waits until the next segment is prepared, then returns and resets the count of zero fills.
func awaitPrepared(t *testing.T, l *Log, filled *atomic.Int64) int64 {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !l.prepare.ready.Load(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the next segment was not prepared")
		}
	}
	return filled.Swap(0)
}

// Zero-filling doubles the bytes written to disk, so it pays off only if each sync covers little data.
func TestZeroFillOnlyForSmallSyncs(t *testing.T) {
	var filled atomic.Int64
	l, err := Open(zeroCountingFS{vfs.NewMem(), &filled}, "log", Options{SegmentBytes: 4 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for i, step := range []struct {
		perSync int
		filled  int64
	}{{1, 1}, {10, 0}, {10, 0}, {2, 1}, {1, 1}} {
		for int64(l.active.mu.end) < l.opts.SegmentBytes/2 {
			appendAndSync(t, l, step.perSync, 10_000)
		}
		if got := awaitPrepared(t, l, &filled); got != step.filled {
			t.Fatalf("step %d, with %d entries per sync: zero-filled %d times, want %d", i, step.perSync, got,
				step.filled)
		}
		for seq := l.active.seq; l.active.seq == seq; {
			appendAndSync(t, l, step.perSync, 10_000)
		}
	}
}

// A reopened log has no sync statistics yet, so it zero-fills its next segment by default.
func TestReopenedLogZeroFillsNextSegment(t *testing.T) {
	var filled atomic.Int64
	fs := zeroCountingFS{vfs.NewMem(), &filled}
	opts := Options{SegmentBytes: 1 << 20, Foreground: true}
	l, err := Open(fs, "log", opts)
	if err != nil {
		t.Fatal(err)
	}
	appendAndSync(t, l, 50, 10_000)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	opts.Foreground = false
	l, err = Open(fs, "log", opts)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if got := awaitPrepared(t, l, &filled); got != 1 {
		t.Fatalf("zero-filled %d times, want 1", got)
	}
}

// slowZeroFS blocks the second chunk of zeros until the log needs the file.
type slowZeroFS struct {
	vfs.FS
	log    atomic.Pointer[Log]
	begun  chan struct{}
	pieces atomic.Int64
}

type slowZeroFile struct {
	vfs.File
	fs *slowZeroFS
}

func (z *slowZeroFS) Create(name string) (vfs.File, error) {
	f, err := z.FS.Create(name)
	return slowZeroFile{f, z}, err
}

func (z slowZeroFile) Zero(from, to int64) error {
	if z.fs.pieces.Add(1) == 2 {
		close(z.fs.begun)
		for deadline := time.Now().Add(30 * time.Second); !z.fs.log.Load().prepare.hurry.Load(); time.Sleep(
			time.Millisecond) {
			if time.Now().After(deadline) {
				return errors.New("timed out waiting for the log to need the file")
			}
		}
	}
	return z.File.Zero(from, to)
}

// If the active segment fills up before the next one is zero-filled, the log stops the zero-filling and uses the file
// as it is.
func TestRollInterruptsZeroFill(t *testing.T) {
	fs := &slowZeroFS{FS: vfs.NewMem(), begun: make(chan struct{})}
	l, err := Open(fs, "log", Options{SegmentBytes: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	fs.log.Store(l)
	for range 30 {
		appendAndSync(t, l, 5, 10_000)
	}
	select {
	case <-fs.begun:
	case <-time.After(30 * time.Second):
		t.Fatal("no zeros were written")
	}
	for l.active.seq == 1 {
		appendAndSync(t, l, 1, 1_000_000)
	}
	if got := fs.pieces.Load(); got != 2 {
		t.Fatalf("%d chunks of zeros were written, want 2", got)
	}
}

package seglog

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// begun gives a log with two entries and their sync. While fails is set the next sync fails, and only
// that one, as on Linux.
func begun(t *testing.T) (l *Log, s *Syncing, fails *atomic.Bool) {
	t.Helper()
	fails = new(atomic.Bool)
	l = mustOpen(t, &vfs.Fault{FS: vfs.NewMem(), Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync && fails.Swap(false) {
			return syscall.EIO
		}
		return nil
	}})
	t.Cleanup(func() { _ = l.Close() })
	for range 2 {
		if _, err := l.Append(Entry{Index: l.LastIndex() + 1, Term: 1, Data: []byte("x")}); err != nil {
			t.Fatal(err)
		}
	}
	s, err := l.BeginSync()
	if err != nil {
		t.Fatal(err)
	}
	return l, s, fails
}

func TestOneOfTwoSyncsFailsAndNeitherCounts(t *testing.T) {
	for name, own := range map[string]func(*Log) error{
		"sync":     (*Log).Sync,
		"roll":     (*Log).Roll,
		"truncate": func(l *Log) error { return l.TruncateFrom(l.LastIndex()) },
	} {
		for _, backgroundFirst := range []bool{true, false} {
			l, s, fails := begun(t)
			fails.Store(true)
			if backgroundFirst {
				s.Run()
			}
			err := own(l)
			if !backgroundFirst {
				s.Run()
			}
			if ended := l.EndSync(s); !errors.Is(err, syscall.EIO) || !errors.Is(ended, syscall.EIO) {
				t.Errorf("%s, background first %t: %v, and the background sync %v", name, backgroundFirst, err, ended)
			}
		}
	}
}

func TestALateSyncLeavesADroppedSegmentAlone(t *testing.T) {
	l, s, fails := begun(t)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if n, err := l.DropBefore(l.LastIndex() + 1); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	fails.Store(true) // its file is closed
	s.Run()
	if err := l.EndSync(s); err != nil {
		t.Fatal(err)
	}
}

package seglog

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// startSync returns a log with two entries, and a sync that has been begun but not run. Setting fails makes only the
// next sync fail, because Linux reports a writeback error only once.
func startSync(t *testing.T) (l *Log, s *PendingSync, fails *atomic.Bool) {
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

func TestSyncErrorReachesBothCallers(t *testing.T) {
	for name, own := range map[string]func(*Log) error{
		"sync":     (*Log).Sync,
		"roll":     (*Log).Roll,
		"truncate": func(l *Log) error { return l.TruncateFrom(l.LastIndex()) },
	} {
		for _, backgroundFirst := range []bool{true, false} {
			l, s, fails := startSync(t)
			fails.Store(true)
			if backgroundFirst {
				s.Run()
			}
			err := own(l)
			if !backgroundFirst {
				s.Run()
			}
			if ended := l.EndSync(s); !errors.Is(err, syscall.EIO) || !errors.Is(ended, syscall.EIO) {
				t.Errorf("%s, background first = %t: got %v and %v from EndSync, want EIO from both",
					name, backgroundFirst, err, ended)
			}
		}
	}
}

func TestLateSyncSkipsDroppedSegment(t *testing.T) {
	l, s, fails := startSync(t)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	if n, err := l.DropBefore(l.LastIndex() + 1); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	fails.Store(true) // a sync of the closed file would fail
	s.Run()
	if err := l.EndSync(s); err != nil {
		t.Fatal(err)
	}
}

package seglog

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A read error does not mean that the data is bad. If one occurs during recovery, Open must fail without truncating
// the log or reporting corruption.
func TestReadErrorDuringRecovery(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	for i := range uint64(20) {
		if _, err := l.Append(Entry{Index: i + 1, Term: 1, Data: make([]byte, 500)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	broken, failures := errors.New("input/output error"), 0
	for fails := range 60 {
		reads := 0
		faulty := &vfs.Fault{FS: disk.Kill(), Hook: func(op vfs.Op, _ string) error {
			if op == vfs.OpRead {
				reads++
				if reads == fails {
					return broken
				}
			}
			return nil
		}}
		l, err := Open(faulty, "log", small)
		var damage *CorruptError
		switch {
		case errors.As(err, &damage):
			t.Fatalf("failure of read %d was reported as corruption: %v", fails, err)
		case err != nil && !errors.Is(err, broken):
			t.Fatal(err)
		case err != nil:
			failures++
		case l.LastIndex() != 20:
			t.Fatalf("failure of read %d: last index = %d, want 20", fails, l.LastIndex())
		}
	}
	if failures < 40 {
		t.Fatalf("Open failed in only %d runs, want at least 40", failures)
	}
}

package seglog

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// If PositionOf or TruncateFrom finds corruption, it returns a CorruptError and does not stop the log, so that the log
// can be repaired from another replica.
func TestCorruptHeaderReturnsCorruptError(t *testing.T) {
	for name, call := range map[string]func(*Log) error{
		"position": func(l *Log) error { _, err := l.PositionOf(2); return err },
		"truncate": func(l *Log) error { return l.TruncateFrom(2) },
	} {
		for _, length := range []int64{0, RecordHeaderSize} { // bytes to overwrite with zeros; 0 flips a bit instead
			disk := vfs.NewMem()
			l := mustOpen(t, disk)
			appendAndSync(t, l, 3, 100)
			at := int64(l.active.mu.table.offsets[1])
			if length == 0 {
				if err := disk.Flip(l.active.name, at+5, 1); err != nil {
					t.Fatal(err)
				}
			} else if _, err := l.active.file().WriteAt(make([]byte, length), at); err != nil {
				t.Fatal(err)
			}
			var damage *CorruptError
			err := call(l)
			if !errors.As(err, &damage) || l.Failed() != nil {
				t.Errorf("%s: got %v and log error %v, want a CorruptError and nil", name, err, l.Failed())
			}
		}
	}
}

package seglog

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A tool may open the log read-only while the broker is creating a segment. It must not remove that segment.
func TestReadOnlyRemovesNothing(t *testing.T) {
	fs := vfs.NewMem()
	l := mustOpen(t, fs)
	fill(t, l, 3)
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	last := l.LastIndex()
	begun := filepath.Join("log", "000000000002.seg") // its header is not written yet
	f, err := fs.Create(begun)
	if err == nil {
		err = f.Allocate(MinSegmentBytes)
	}
	if err != nil {
		t.Fatal(err)
	}
	r, err := Open(fs, "log", Options{SegmentBytes: MinSegmentBytes, ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if r.LastIndex() != last {
		t.Errorf("last index = %d, want %d", r.LastIndex(), last)
	}
	if _, err := fs.Open(begun); err != nil {
		t.Fatalf("the new segment was removed: %v", err)
	}
}

// If retention removes a segment during a read, the reader gets ErrCompacted and not a CorruptError.
func TestReadDuringRetentionReturnsErrCompacted(t *testing.T) {
	for _, how := range []string{"read", "position", "bytes"} {
		var during func()
		fault := &vfs.Fault{FS: vfs.OS{}, Hook: func(op vfs.Op, name string) error {
			if f := during; op == vfs.OpRead && f != nil {
				during = nil
				f()
			}
			return nil
		}}
		l, err := Open(fault, t.TempDir(), Options{SegmentBytes: MinSegmentBytes, Foreground: true})
		if err != nil {
			t.Fatal(err)
		}
		for len(l.Segments()) < 3 {
			fill(t, l, 1)
		}
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
		second := l.Segments()[1].FirstIndex
		during = func() {
			if n, err := l.DropBefore(second); n != 1 || err != nil {
				t.Errorf("dropped %d segments, want 1; error: %v", n, err)
			}
		}
		switch how {
		case "read":
			_, err = l.Read(1, 1, func(Record) error { return nil })
		case "position":
			_, err = l.PositionOf(1)
		case "bytes":
			err = l.ReadAt(make([]byte, 8), RecordHeaderSize)
		}
		if !errors.Is(err, ErrCompacted) {
			t.Errorf("%s: got %v, want ErrCompacted", how, err)
		}
		_ = l.Close()
	}
}

// Retention removes a segment's entry table first, so a table without its segment means that the segment was lost.
func TestMissingSegmentIsDetected(t *testing.T) {
	fs := vfs.NewMem()
	l, err := Open(fs, "log", Options{SegmentBytes: MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); len(l.Segments()) < 5; i++ {
		if _, err := l.Append(Entry{Index: i, Term: 1, Data: make([]byte, 4000)}); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := l.DropBefore(l.Segments()[2].FirstIndex); n != 2 || err != nil {
		t.Fatalf("dropped %d segments, want 2; error: %v", n, err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, err = Open(fs, "log", Options{SegmentBytes: MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatalf("Open after retention: %v", err)
	}
	lost := l.Segments()[0].Name
	if err := errors.Join(l.Close(), fs.Remove(lost)); err != nil {
		t.Fatal(err)
	}
	var damage *CorruptError
	if _, err := Open(fs, "log", Options{SegmentBytes: MinSegmentBytes, Foreground: true}); !errors.As(err, &damage) ||
		damage.Segment != lost {
		t.Fatalf("Open with a missing segment: got %v, want a CorruptError for that segment", err)
	}
}

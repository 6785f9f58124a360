package seglog

import (
	"bytes"
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A client that fills its messages with fake record headers must not be able to make a torn tail look like corruption.
func TestForgedHeadersAreIgnored(t *testing.T) {
	fs := vfs.NewMem()
	l := mustOpen(t, fs)
	fill(t, l, 3)
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	forged := make([]byte, RecordHeaderSize)
	h := recordHeader{length: 8, term: 1, index: 5, synced: 1 << 31, kind: kindEntry}
	h.encode(forged, (&segmentHeader{seq: 1}).seed())
	at := l.active.mu.end
	if _, err := l.Append(Entry{4, 1, 0, bytes.Repeat(forged, 40)}); err != nil {
		t.Fatal(err)
	}
	if err := l.Flush(); err != nil {
		t.Fatal(err)
	}
	// Simulate a torn write of the record's real header.
	if err := fs.Flip(l.active.name, int64(at)+10, 1); err != nil {
		t.Fatal(err)
	}
	_ = l.lock.Close()
	again, err := Open(fs, "log", small)
	if err != nil {
		t.Fatal(err)
	}
	if again.LastIndex() != 3 {
		t.Errorf("last index = %d, want 3", again.LastIndex())
	}
}

// The record that Mark writes proves that the newest entry was synced. Corruption of that entry must therefore be
// reported, and not truncated as a torn tail.
func TestCorruptNewestEntryIsNotTruncated(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	appendAndSync(t, l, 5, 100)
	if err := l.Mark(); err != nil {
		t.Fatal(err)
	}
	if l.Proven() < int64(SegmentHeaderSize)+5*RecordSize(100) {
		t.Fatalf("only %d bytes are proven to be synced, want all entries", l.Proven())
	}
	after := disk.Kill()
	if err := after.Flip("log/"+SegmentFile(1), l.Proven()-20, 1); err != nil {
		t.Fatal(err)
	}
	var damage *CorruptError
	if _, err := Open(after, "log", small); !errors.As(err, &damage) {
		t.Fatalf("Open with a corrupt newest entry: got %v, want a CorruptError", err)
	}
}

// countingFS counts open files.
type countingFS struct {
	vfs.FS
	open int
}

type countingFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	if err != nil {
		return nil, err
	}
	c.open++
	return &countingFile{f, c}, nil
}

func (f *countingFile) Close() error {
	f.fs.open--
	return f.File.Close()
}

// The broker keeps running when it sets a corrupt log aside, so a failed Open must close all segment files.
func TestFailedOpenClosesFiles(t *testing.T) {
	disk := vfs.NewMem()
	l := mustOpen(t, disk)
	for range 3 {
		appendAndSync(t, l, 2, 1000)
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	appendAndSync(t, l, 2, 1000)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := disk.Flip(segmentName(l.dir, 2), 20, 1); err != nil {
		t.Fatal(err)
	}
	c := &countingFS{FS: disk}
	_, err := Open(c, l.dir, Options{SegmentBytes: MinSegmentBytes, Foreground: true})
	if damage := new(CorruptError); !errors.As(err, &damage) {
		t.Fatal(err)
	}
	if c.open != 0 {
		t.Fatalf("%d files are still open, want 0", c.open)
	}
}

package vfs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The writes span many windows, and some are too large for one. All of them must reach the file, and End must remove
// the trailing zeros.
func TestMappedWriter(t *testing.T) {
	name := filepath.Join(t.TempDir(), "notes")
	f, err := OS{}.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var c MappedWriter
	var want []byte
	for i := range 4000 {
		p := bytes.Repeat([]byte{byte(i + 1)}, 1+i%300)
		if i%1000 == 999 {
			p = bytes.Repeat(p, 1000)
		}
		if i%1500 == 1499 {
			c.preparedAt = time.Time{} // simulate that a second has passed
		}
		if err := c.WriteAt(f, p, int64(len(want))); err != nil {
			t.Fatal(err)
		}
		want = append(want, p...)
		if i%500 != 0 {
			continue
		}
		got, err := os.ReadFile(name) // a killed process would leave these contents
		if err != nil || !bytes.HasPrefix(got, want) || len(bytes.Trim(got[len(want):], "\x00")) > 0 {
			t.Fatalf("after write %d: the file (%d bytes) is not the %d written bytes followed by zeros; error: %v",
				i, len(got), len(want), err)
		}
	}
	if err := c.End(f, int64(len(want))); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(name)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the file (%d bytes) differs from the %d written bytes; error: %v", len(got), len(want), err)
	}
}

// Writing to the mapping of a truncated file must return an error instead of crashing the process.
func TestMappedWriteToTruncatedFileFails(t *testing.T) {
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "notes"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var c MappedWriter
	if err := c.WriteAt(f, []byte("one"), 0); err != nil {
		t.Fatal(err)
	}
	if c.window == nil {
		t.Skip("memory-mapped writes are not supported on this system")
	}
	if err := f.Truncate(0); err != nil {
		t.Fatal(err)
	}
	if err := c.WriteAt(f, []byte("two"), 3); err == nil {
		t.Fatal("write to a truncated mapping succeeded")
	}
	if err := c.End(f, 0); err != nil {
		t.Fatal(err)
	}
	if err := c.WriteAt(f, []byte("three"), 0); err != nil {
		t.Fatal(err)
	}
}

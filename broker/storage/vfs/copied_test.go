package vfs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestWhatIsCopiedIsInTheFile: over many windows, with writes that are too large for one, and without the zeros behind
// it when it ends.
func TestWhatIsCopiedIsInTheFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "notes")
	f, err := OS{}.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var c Copied
	var want []byte
	for i := range 4000 {
		p := bytes.Repeat([]byte{byte(i + 1)}, 1+i%300)
		if i%1000 == 999 {
			p = bytes.Repeat(p, 1000)
		}
		if i%1500 == 1499 {
			c.preparedAt = time.Time{} // a second has gone by
		}
		if err := c.WriteAt(f, p, int64(len(want))); err != nil {
			t.Fatal(err)
		}
		want = append(want, p...)
		if i%500 != 0 {
			continue
		}
		got, err := os.ReadFile(name) // as after a kill
		if err != nil || !bytes.HasPrefix(got, want) || len(bytes.Trim(got[len(want):], "\x00")) > 0 {
			t.Fatalf("after write %d: %d bytes of %d, %v", i, len(got), len(want), err)
		}
	}
	if err := c.End(f, int64(len(want))); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(name)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%d bytes instead of %d, %v", len(got), len(want), err)
	}
}

// TestAFileThatShrankIsAnError, and not the end of the process.
func TestAFileThatShrankIsAnError(t *testing.T) {
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "notes"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var c Copied
	if err := c.WriteAt(f, []byte("one"), 0); err != nil {
		t.Fatal(err)
	}
	if c.window == nil {
		t.Skip("files are not mapped here")
	}
	if err := f.Truncate(0); err != nil {
		t.Fatal(err)
	}
	if err := c.WriteAt(f, []byte("two"), 3); err == nil {
		t.Fatal("a page that is gone took a write")
	}
	if err := c.End(f, 0); err != nil {
		t.Fatal(err)
	}
	if err := c.WriteAt(f, []byte("three"), 0); err != nil {
		t.Fatal(err)
	}
}

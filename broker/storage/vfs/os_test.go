package vfs

import (
	"os"
	"path/filepath"
	"testing"
)

// Allocate falls back to extend on file systems without fallocate. Like fallocate, extend must keep existing data when
// the requested size is smaller than the file.
func TestExtendNeverShrinksFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	f, err := OS{}.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("data"), 0); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		size int64
		want string
	}{{0, "data"}, {3, "data"}, {4, "data"}, {6, "data\x00\x00"}, {5, "data\x00\x00"}} {
		if err := f.(osFile).extend(c.size); err != nil {
			t.Fatalf("extend(%d): %v", c.size, err)
		}
		if got, err := os.ReadFile(name); err != nil || string(got) != c.want {
			t.Errorf("file after extend(%d) = %q, %v, want %q", c.size, got, err, c.want)
		}
	}
}

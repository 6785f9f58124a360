package vfs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"
)

// WriteAll must have the same effect as one write of the concatenated pieces, on both OS and Mem, and must resume
// correctly after a short write.
func TestWriteAll(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		pieces := rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 50), 1, 40).Draw(t, "pieces")
		off := rapid.Int64Range(0, 100).Draw(t, "off")
		want := append(make([]byte, off), bytes.Join(pieces, nil)...)
		for _, fs := range []FS{OS{}, NewMem()} {
			f, err := fs.Create(filepath.Join(dir, "x"))
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if err := WriteAll(f, append([][]byte(nil), pieces...), off); err != nil {
				t.Fatal(err)
			}
			got := make([]byte, len(want))
			if n, err := f.ReadAt(got, 0); n != len(want) && len(bytes.Join(pieces, nil)) > 0 ||
				!bytes.Equal(got[:n], want[:n]) {
				t.Fatalf("read %d bytes %q (%v), want %q", n, got[:n], err, want)
			}
		}
		n := rapid.IntRange(0, len(want)-int(off)).Draw(t, "written")
		if rest := bytes.Join(skipBytes(append([][]byte(nil), pieces...), n), nil); !bytes.Equal(rest, want[int(off)+n:]) {
			t.Fatalf("after skipping %d bytes: got %q, want %q", n, rest, want[int(off)+n:])
		}
	})
}

// An UncachedWriter must produce the same file as ordinary writes, for any write sizes and even if ordinary writes
// come in between.
func TestUncachedWriter(t *testing.T) {
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		f, err := OS{}.Create(filepath.Join(dir, "x"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var want []byte
		var u UncachedWriter
		for range rapid.IntRange(1, 12).Draw(t, "writes") {
			size := rapid.IntRange(1, 3*blockSize).Draw(t, "size")
			data := bytes.Repeat([]byte{byte('a' + len(want)%26)}, size)
			if rapid.IntRange(0, 4).Draw(t, "other") == 0 {
				u.Reset()
				err = WriteAll(f, [][]byte{data}, int64(len(want)))
			} else {
				cut := rapid.IntRange(0, size).Draw(t, "cut")
				pad := rapid.IntRange(0, blockSize).Draw(t, "trailing zeros")
				err = u.WriteAll(f, [][]byte{nil, data[:cut], data[cut:], make([]byte, pad)}, int64(len(want)))
			}
			if err != nil {
				t.Fatal(err)
			}
			want = append(want, data...)
			if rapid.Bool().Draw(t, "synced") {
				if err := f.Sync(); err != nil {
					t.Fatal(err)
				}
			}
		}
		if got, err := os.ReadFile(filepath.Join(dir, "x")); err != nil || !bytes.HasPrefix(got, want) {
			t.Fatalf("the file differs from the written data (error %v, read %d bytes, wrote %d)", err, len(got), len(want))
		}
	})
}

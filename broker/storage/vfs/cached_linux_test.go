//go:build (amd64 || arm64) && !race

package vfs

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func randomFile(t *testing.T, size int) (osFile, []byte) {
	t.Helper()
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	_, err = f.WriteAt(content, 0)
	err = errors.Join(err, f.Sync())
	if err != nil {
		t.Fatal(err)
	}
	return f.(osFile), content
}

// ReadLikelyCached must return the same data, count and error as ReadAt, whether the range is fully cached, partly
// cached or not cached.
func TestReadLikelyCachedMatchesReadAt(t *testing.T) {
	const size = 8 << 20
	f, _ := randomFile(t, size)
	for _, evictFrom := range []int64{size, size / 2, 0} {
		for _, c := range []struct{ off, n int64 }{{0, 0}, {1, 1}, {size/2 - 5000, 40_000}, {7, maxCachedRead + 1},
			{size - 10, 10}, {size - 10, 11}, {size, 1}, {size + 1, 1}, {-1, 1}} {
			err := unix.Fadvise(int(f.Fd()), evictFrom, 0, unix.FADV_DONTNEED)
			if err != nil {
				t.Fatal(err)
			}
			ordinaryReads.Store(0)
			got, want := make([]byte, c.n), make([]byte, c.n)
			n, err := ReadLikelyCached(f, got, c.off)
			wantN, wantErr := f.ReadAt(want, c.off)
			if n != wantN || (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) {
				t.Errorf("evicted from offset %d, read %+v differs from ReadAt: got %d bytes and %v, want %d and %v",
					evictFrom, c, n,
					err, wantN, wantErr)
			}
		}
	}
	f.Close()
	ordinaryReads.Store(0)
	if _, err := ReadLikelyCached(f, make([]byte, 1), 0); !errors.Is(err, os.ErrClosed) {
		t.Errorf("read of a closed file: got %v, want os.ErrClosed", err)
	}
}

func TestExtentSendTo(t *testing.T) {
	f, content := randomFile(t, 100_000)
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	got := make([]byte, 20_000)
	if _, err := unix.Preadv2(int(f.Fd()), [][]byte{got}, 0, unix.RWF_NOWAIT); err != nil {
		t.Skip("this file system does not support RWF_NOWAIT:", err)
	}
	ordinaryReads.Store(0)
	_, _ = ReadLikelyCached(f, got, 0)
	e := ExtentOf(f, 5, 10_000)
	for _, e.Growing = range []bool{true, false} {
		sent := e.SendTo(uintptr(pair[0]))
		n, err := unix.Read(pair[1], got)
		if err != nil || sent != 10_000 || !bytes.Equal(got[:n], content[5:10_005]) {
			t.Errorf("growing=%t: sent %d bytes and received %d, want the extent's 10000 bytes; error: %v",
				e.Growing, sent, n, err)
		}
		if sent := e.SendTo(^uintptr(0)); sent != 0 {
			t.Errorf("growing=%t: sent %d bytes to an invalid socket, want 0", e.Growing, sent)
		}
	}

	_, _ = ReadLikelyCached(f, got, int64(len(content))) // reading past the end counts as a cache miss
	for range 2 * missPause {
		if ExtentOf(f, 5, 10_000).Len() != 0 {
			t.Fatal("ExtentOf returned a nonempty extent after a cache miss")
		}
		_, _ = ReadLikelyCached(f, got, int64(len(content)))
	}
	ordinaryReads.Store(0)

	f.Close()
	if sent := e.SendTo(uintptr(pair[0])); sent != 0 {
		t.Errorf("sent %d bytes from a closed file, want 0", sent)
	}
}

package platform

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The stage wine runs these tests in their Windows build too.

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tempDir is like t.TempDir, whose cleanup fails under Wine 8.
func tempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "订单 ")
	must(t, err)
	t.Cleanup(func() {
		must(t, RemoveAll(dir))
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory is left: %v", err)
		}
	})
	return dir
}

// create returns a file that stays open until the test ends.
func create(t *testing.T, name, text string) *os.File {
	t.Helper()
	f, err := OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.WriteString(text)
	must(t, err)
	return f
}

func wantText(t *testing.T, f *os.File, want string) {
	t.Helper()
	if got, err := io.ReadAll(io.NewSectionReader(f, 0, 100)); err != nil || string(got) != want {
		t.Errorf("%s holds %q, %v; want %q", f.Name(), got, err, want)
	}
}

func TestOpenFilesCanBeReplacedAndRemoved(t *testing.T) {
	dir := tempDir(t)
	must(t, os.Mkdir(filepath.Join(dir, "below"), 0o700))
	name := filepath.Join(dir, "file")
	old := create(t, name, "old")
	for _, from := range []string{filepath.Join(dir, "beside"), filepath.Join(dir, "below", "file")} {
		create(t, from, filepath.Base(from))
		must(t, Rename(from, name))
		f, err := OpenFile(name, os.O_RDONLY, 0)
		must(t, err)
		wantText(t, f, filepath.Base(from))
		must(t, f.Close())
	}
	wantText(t, old, "old")
	if err := Rename(filepath.Join(dir, "missing"), name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("renaming a missing file: %v", err)
	}
	must(t, Remove(name))
	if entries, err := ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("the directory lists %v, %v; want only its subdirectory", entries, err)
	}
	if err := Remove(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a second removal: %v", err)
	}
	create(t, name, "new")
	must(t, SyncDir(dir))
}

func TestALockExcludesOthersButNotReaders(t *testing.T) {
	name := filepath.Join(tempDir(t), "lock")
	first := create(t, name, "text")
	second, err := OpenFile(name, os.O_RDWR, 0)
	must(t, err)
	defer second.Close()
	try := func(f *os.File, want bool) {
		t.Helper()
		if got, err := TryLock(f); got != want || err != nil {
			t.Fatalf("TryLock = %v, %v; want %v", got, err, want)
		}
	}
	try(first, true)
	try(second, false)
	wantText(t, second, "text")
	must(t, first.Close())
	try(second, true)
}

func TestAPrivateFileIsNotExposed(t *testing.T) {
	name := filepath.Join(tempDir(t), "secret")
	create(t, name, "")
	if got := Exposure(name); got != "" || !OwnedByUser(name) {
		t.Errorf("the file %q, and OwnedByUser = %v", got, OwnedByUser(name))
	}
}

func TestErrorNumbers(t *testing.T) {
	want := func(err error, n syscall.Errno) {
		t.Helper()
		if !Is(err, syscall.EIO, n) || Is(err, syscall.ENOSPC) {
			t.Errorf("got %v (%#v), want %v", err, errors.Unwrap(err), n)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	_, err = net.Listen("tcp", l.Addr().String())
	want(err, syscall.EADDRINUSE)

	client, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	defer client.Close()
	server, err := l.Accept()
	must(t, err)
	must(t, errors.Join(server.(*net.TCPConn).SetLinger(0), server.Close(), l.Close()))
	_, err = client.Read(make([]byte, 1))
	for err == nil || err == io.EOF { // Wine closes in good order, so only a write provokes the reset
		_, err = client.Write(make([]byte, 1))
	}
	want(err, syscall.ECONNRESET)

	reader, writer, err := os.Pipe()
	must(t, err)
	defer writer.Close()
	must(t, reader.Close())
	_, err = fmt.Fprint(writer, "x")
	want(err, syscall.EPIPE)
}

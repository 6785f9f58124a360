package vfs

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
)

// File is an open file. Offsets are absolute: there is no cursor.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Sync() error               // fdatasync
	Size() (int64, error)      // length in bytes
	Truncate(size int64) error // shrinks the file, or extends it with zeros
	Allocate(size int64) error // reserves space and grows the file to at least size
	Zero(from, to int64) error // zero-fills part of a new file, bypassing the page cache if possible
}

// FS is a file system.
type FS interface {
	Create(name string) (File, error) // read-write; truncates an existing file
	Open(name string) (File, error)   // read-write, must exist
	OpenRead(name string) (File, error)
	Remove(name string) error
	Rename(from, to string) error
	MkdirAll(dir string) error
	List(dir string) ([]string, error) // base names, sorted
	SyncDir(dir string) error
	// Usage returns the total and available bytes of the file system that contains dir.
	Usage(dir string) (total, free int64, err error)
	// Lock takes an exclusive lock on a file, or returns ErrLocked if it is already locked. The
	// lock is released when the process exits.
	Lock(name string) (io.Closer, error)
}

// ErrLocked is returned when another process holds the lock.
var ErrLocked = errors.New("vfs: locked by another process")

// ReadFile reads a whole file of at most limit bytes.
func ReadFile(fs FS, name string, limit int64) ([]byte, error) {
	f, err := fs.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("size of %s: %w", name, err)
	}
	if size > limit {
		return nil, fmt.Errorf("%s has %d bytes, which exceeds the limit of %d", name, size, limit)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

// WriteFileAtomic atomically and durably replaces a file. After a crash, the file has either the
// old or the new contents.
func WriteFileAtomic(fs FS, name string, data []byte) error {
	if err := replace(fs, name, data, true); err != nil {
		return err
	}
	return fs.SyncDir(filepath.Dir(name))
}

// ReplaceFile is like WriteFileAtomic but does not sync. The replacement is atomic if the process
// is killed, but a power loss may lose both the old and the new contents.
func ReplaceFile(fs FS, name string, data []byte) error { return replace(fs, name, data, false) }

func replace(fs FS, name string, data []byte, synced bool) error {
	temporary := name + ".tmp"
	if err := write(fs, temporary, data, synced); err != nil {
		return err
	}
	if err := fs.Rename(temporary, name); err != nil {
		return fmt.Errorf("rename %s: %w", temporary, err)
	}
	return nil
}

func write(fs FS, name string, data []byte, synced bool) error {
	f, err := fs.Create(name)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(data, 0); err != nil {
		f.Close()
		return fmt.Errorf("write %s: %w", name, err)
	}
	if synced {
		if err := f.Sync(); err != nil {
			f.Close()
			return fmt.Errorf("sync %s: %w", name, err)
		}
	}
	return f.Close()
}

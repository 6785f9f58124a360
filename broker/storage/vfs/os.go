package vfs

import (
	"cmp"
	"errors"
	"io"
	"os"
	"sort"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// IsNoSpace reports whether err means that the disk is full or a quota is exceeded.
func IsNoSpace(err error) bool {
	return errors.Is(err, ErrNoSpace) || platform.Is(err, syscall.ENOSPC, syscall.EDQUOT)
}

// OS is the operating system's file system.
type OS struct{}

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// ZeroChunk is the number of bytes that File.Zero writes at a time.
const ZeroChunk = 1 << 20

func zero(f *os.File, zeros []byte, from, to int64) error {
	for at := from; at < to; at += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), to-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// Create implements FS.
func (OS) Create(name string) (File, error) {
	return openOS(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

// Open implements FS.
func (OS) Open(name string) (File, error) { return openOS(name, os.O_RDWR) }

// OpenRead implements FS.
func (OS) OpenRead(name string) (File, error) { return openOS(name, os.O_RDONLY) }

func openOS(name string, flag int) (File, error) {
	f, err := platform.OpenFile(name, flag|noAccessTime, 0o640)
	if noAccessTime != 0 && platform.Is(err, syscall.EPERM) { // only the file's owner may use O_NOATIME
		f, err = platform.OpenFile(name, flag, 0o640)
	}
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

// Remove implements FS.
func (OS) Remove(name string) error { return platform.Remove(name) }

// Rename implements FS.
func (OS) Rename(from, to string) error { return platform.Rename(from, to) }

// MkdirAll implements FS.
func (OS) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o750) }

// List implements FS.
func (OS) List(dir string) ([]string, error) {
	entries, err := platform.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	sort.Strings(names)
	return names, nil
}

// SyncDir implements FS.
func (OS) SyncDir(dir string) error { return platform.SyncDir(dir) }

// Usage implements FS.
func (OS) Usage(dir string) (total, free int64, err error) {
	d, err := platform.DiskOf(dir)
	if err != nil {
		return 0, 0, err
	}
	total, free = usable(d.Blocks, d.Free, d.Available)
	return total * d.BlockBytes, free * d.BlockBytes, nil
}

// usable returns the total and free block counts, excluding blocks reserved for the superuser, as
// df does for its percentage.
func usable(blocks, free, available uint64) (total, left int64) {
	return int64(blocks - free + available), int64(available)
}

// Lock implements FS.
func (OS) Lock(name string) (io.Closer, error) {
	f, err := platform.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, err
	}
	if locked, err := platform.TryLock(f); !locked {
		f.Close()
		return nil, cmp.Or(err, ErrLocked)
	}
	return f, nil
}

// extend grows the file to size without reserving blocks. It never shrinks the file.
func (f osFile) extend(size int64) error {
	if current, err := f.Size(); err != nil || current >= size {
		return err
	}
	return f.Truncate(size)
}

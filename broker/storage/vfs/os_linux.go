package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// noAccessTime stops reads from updating the inode, which can block on the file system's journal.
const noAccessTime = unix.O_NOATIME

func (f osFile) Sync() error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (f osFile) Allocate(size int64) error {
	f.disableCopyOnWrite()
	err := unix.Fallocate(int(f.Fd()), 0, 0, size)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return f.extend(size)
	}
	return err
}

// noCopyOnWrite is FS_NOCOW_FL of linux/fs.h.
const noCopyOnWrite = 0x00800000

// disableCopyOnWrite tells btrfs to overwrite the file's blocks in place. It works only on an empty
// file. Without it, every write needs new space, even in a preallocated range, and fails when the
// disk is full. After a snapshot, btrfs still copies each block once. Other file systems do not
// support the flag.
func (f osFile) disableCopyOnWrite() {
	if size, err := f.Size(); err != nil || size > 0 {
		return
	}
	flags, err := unix.IoctlGetInt(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil {
		_ = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flags|noCopyOnWrite)
	}
}

// Zero writes zeros with O_DIRECT, which takes a third of the CPU and evicts nothing from the page
// cache. It falls back to ordinary writes where O_DIRECT is unsupported, as on tmpfs.
func (f osFile) Zero(from, to int64) error {
	zeros, err := unix.Mmap(-1, 0, ZeroChunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // page-aligned
	if err != nil {
		return err
	}
	defer func() { _ = unix.Munmap(zeros) }()
	direct, err := os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DIRECT, 0)
	if err == nil {
		defer direct.Close()
		err = zero(direct, zeros, from, to)
		if err == nil {
			return nil
		}
	}
	return zero(f.File, zeros, from, to)
}

const maxIovecs = 1024 // IOV_MAX

// writeSome writes as much of pieces at offset off as one system call accepts.
func (f osFile) writeSome(pieces [][]byte, off int64, flags int) (int, error) {
	pieces = pieces[:min(len(pieces), maxIovecs)]
	if flags == 0 {
		return unix.Pwritev(int(f.Fd()), pieces, off) // some emulators and sandboxes lack pwritev2
	}
	return unix.Pwritev2(int(f.Fd()), pieces, off, flags)
}

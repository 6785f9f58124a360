package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// noAccessTime keeps a read from writing the inode, which may wait for the file system's journal.
const noAccessTime = unix.O_NOATIME

func (f osFile) Sync() error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (f osFile) Allocate(size int64) error {
	f.inPlace()
	err := unix.Fallocate(int(f.Fd()), 0, 0, size)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return f.Truncate(size)
	}
	return err
}

// noCopyOnWrite is FS_NOCOW_FL of linux/fs.h.
const noCopyOnWrite = 0x00800000

// inPlace has btrfs write an empty file's blocks where they are. Otherwise each write needs new space, also into what
// was allocated, and fails when the disk is full. Other file systems do not know the flag; who takes snapshots of btrfs
// has writes copied once after each.
func (f osFile) inPlace() {
	if size, err := f.Size(); err != nil || size > 0 {
		return
	}
	flags, err := unix.IoctlGetInt(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil {
		_ = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flags|noCopyOnWrite)
	}
}

// Zero writes with O_DIRECT: it costs a third of the CPU and drives no page out of the cache. Files that cannot be
// written so (tmpfs) are written as usual.
func (f osFile) Zero(from, to int64) error {
	zeros, err := unix.Mmap(-1, 0, ZeroChunk, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // aligned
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

const vectorMax = 1024 // IOV_MAX

// writeSome writes as much of pieces at off as one system call takes.
func (f osFile) writeSome(pieces [][]byte, off int64, flags int) (int, error) {
	pieces = pieces[:min(len(pieces), vectorMax)]
	if flags == 0 {
		return unix.Pwritev(int(f.Fd()), pieces, off) // emulators and sandboxes lack the newer call
	}
	return unix.Pwritev2(int(f.Fd()), pieces, off, flags)
}

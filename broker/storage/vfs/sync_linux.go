package vfs

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

// SyncYielding is like f.Sync, but hands its P back to the Go scheduler before blocking. An
// ordinary system call keeps the P, and the runtime's monitor thread polls it every 20 µs. Yielding
// costs one wakeup instead (docs/adr/0016-small-costs-of-each-message.md).
func SyncYielding(f File) error {
	o, ok := f.(osFile)
	if !ok {
		return f.Sync()
	}
	for {
		errno := fdatasync(o.Fd())
		if errno == 0 {
			return nil
		}
		if errno != syscall.EINTR {
			return errno
		}
	}
}

// fdatasync makes the system call without holding a P. Its stack must not grow between entersyscallblock and
// exitsyscall.
//
//go:nosplit
//go:norace
func fdatasync(fd uintptr) syscall.Errno {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(syscall.SYS_FDATASYNC, fd, 0, 0, 0, 0, 0)
	exitsyscall()
	return errno
}

// The Go runtime keeps both functions and their signatures stable for linkname users; see
// runtime/proc.go.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

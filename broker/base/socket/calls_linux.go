//go:build (amd64 || arm64) && !race

package socket

import (
	"syscall"
	"unsafe"
)

// These functions use recvfrom and sendmsg, which skip the file checks that read and writev perform.

func read(fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall6(syscall.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)),
		syscall.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

func write(fd uintptr, pieces [][]byte, more bool) int {
	flags := uintptr(syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL)
	if more {
		flags |= syscall.MSG_MORE
	}
	var vector [maxPieces]syscall.Iovec
	for i, p := range pieces {
		vector[i] = syscall.Iovec{Base: unsafe.SliceData(p), Len: uint64(len(p))}
	}
	m := syscall.Msghdr{Iov: &vector[0], Iovlen: uint64(len(pieces))}
	n, _, errno := syscall.RawSyscall(syscall.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&m)), flags)
	if errno != 0 {
		return 0
	}
	return int(n)
}

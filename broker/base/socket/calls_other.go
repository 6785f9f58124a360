//go:build !linux || !(amd64 || arm64) || race

package socket

import (
	"slices"
	"syscall"
)

// The race detector sees buffers, and the order of a write and its read, only through these two calls.

func read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

func write(fd uintptr, pieces [][]byte) (int, error) {
	if len(pieces) == 1 {
		return syscall.Write(int(fd), pieces[0])
	}
	return syscall.Write(int(fd), slices.Concat(pieces...))
}

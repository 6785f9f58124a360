//go:build unix && (!linux || !(amd64 || arm64) || race)

package socket

import "syscall"

// This fallback uses syscall.Read and syscall.Write. Race builds need them, because they notify the
// race detector of buffer accesses and of the ordering between a write and its read.

func read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

func write(fd uintptr, pieces [][]byte, _ bool) (written int) {
	for _, p := range pieces {
		if len(p) == 0 {
			continue
		}
		n, _ := syscall.Write(int(fd), p)
		written += max(n, 0)
		if n < len(p) {
			break
		}
	}
	return written
}

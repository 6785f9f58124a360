//go:build (amd64 || arm64) && !race

package vfs

import (
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// maxCachedRead limits the size of a raw read, because a garbage collector pause has to wait for it.
	maxCachedRead = 512 << 10
	// missPause is the number of reads that skip the fast path after a cache miss. A miss may start disk
	// I/O and costs a second system call. On a file system without RWF_NOWAIT, every attempt misses.
	missPause = 64
)

var (
	ordinaryReads atomic.Int32 // reads left until the fast path is tried again
	cacheHit      atomic.Bool  // whether the last attempt hit the page cache
)

// readCached reads as much of p as is in the page cache, using a raw system call that bypasses the Go
// scheduler. It never waits for the disk and reports no errors; the caller reads the remainder normally.
func (f osFile) readCached(p []byte, off int64) (n int) {
	if len(p) == 0 || len(p) > maxCachedRead || off < 0 {
		return 0
	}
	if ordinaryReads.Load() > 0 {
		ordinaryReads.Add(-1)
		return 0
	}
	raw, err := f.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // Control keeps the file open during the call
		vector := syscall.Iovec{Base: &p[0], Len: uint64(len(p))}
		got, _, errno := syscall.RawSyscall6(unix.SYS_PREADV2, fd, uintptr(unsafe.Pointer(&vector)), 1, uintptr(off), 0,
			unix.RWF_NOWAIT)
		if errno == 0 {
			n = int(got)
		}
	})
	hit := n == len(p)
	if !hit {
		ordinaryReads.Store(missPause)
	}
	if cacheHit.Load() != hit { // storing on every read would bounce the cache line between CPUs
		cacheHit.Store(hit)
	}
	return n
}

// lastReadCached reports whether the most recent fast-path read hit the page cache.
func lastReadCached() bool { return cacheHit.Load() }

func (e Extent) send(socket uintptr) (n int) {
	raw, err := e.file.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) {
		if e.Growing {
			n, _ = unix.Sendfile(int(socket), int(fd), &e.off, e.size)
			return
		}
		sent, _, _ := syscall.RawSyscall6(unix.SYS_SENDFILE, socket, fd, uintptr(unsafe.Pointer(&e.off)),
			uintptr(e.size), 0, 0)
		n = int(sent)
	})
	return max(n, 0) // n is -1 after an error
}

//go:build (amd64 || arm64) && !race

package vfs

import (
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// cachedMax bounds the copy that a pause of the collector has to wait for.
	cachedMax = 512 << 10
	// missPause is how many reads are ordinary ones after a miss. A miss may start the disk's work, and costs a second
	// call. A file system without RWF_NOWAIT misses always.
	missPause = 64
)

var (
	ordinaryReads atomic.Int32 // left until the page cache is tried again
	cacheHit      atomic.Bool  // by the last try
)

// readCached copies as much of p as the page cache has, with a call that the scheduler is not told of. It never waits
// for data and reports no error: the ordinary read of the rest does both.
func (f osFile) readCached(p []byte, off int64) (n int) {
	if len(p) == 0 || len(p) > cachedMax || off < 0 {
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
	_ = raw.Control(func(fd uintptr) { // the file stays open meanwhile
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
	if cacheHit.Load() != hit { // a store by every read would move the cache line between processors
		cacheHit.Store(hit)
	}
	return n
}

// cacheAnswers says that the last reads were served by the page cache.
func cacheAnswers() bool { return cacheHit.Load() }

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
	return max(n, 0) // -1 after an error
}

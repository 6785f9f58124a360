package vfs

import (
	"sync/atomic"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// UncachedWriter appends data that will not be read soon, and lets the kernel drop it from the page cache after
// writeback. Reusing the same pages takes a quarter to a half of the CPU of allocating new ones, and leaves the cache
// to data that is being read. This needs RWF_DONTCACHE (Linux 6.16 or later); otherwise it behaves like the WriteAll
// function. The zero value is ready to use. An UncachedWriter is not safe for concurrent use.
type UncachedWriter struct {
	file osFile
	// at is the offset of the block in which the last write ended. The next write rewrites that
	// block from its start, so that the kernel does not have to read it back from disk.
	at    int64
	block [2][blockSize]byte // double buffer: a write uses one while the other is filled
	turn  int
	saved bool
}

const (
	blockSize    = 4096
	rwfDontCache = 0x80
)

var dontCacheUnsupported atomic.Bool // set if RWF_DONTCACHE is unsupported

// Reset discards the saved block. Call it after the file has been modified by other means.
func (u *UncachedWriter) Reset() { u.saved = false }

// WriteAll writes pieces consecutively at offset off. It modifies pieces, and pieces[0] must be empty.
func (u *UncachedWriter) WriteAll(f File, pieces [][]byte, off int64) error {
	o, ok := f.(osFile)
	if !ok || dontCacheUnsupported.Load() {
		return WriteAll(f, pieces, off)
	}
	if begin := off &^ (blockSize - 1); u.saved && u.file == o && u.at == begin {
		pieces[0] = u.block[u.turn][:off-begin]
		off = begin
	}
	u.saveLastBlock(o, pieces, off)
	err := o.writeAll(pieces, off, rwfDontCache)
	if platform.Is(err, syscall.EOPNOTSUPP, syscall.EINVAL, syscall.ENOSYS) {
		dontCacheUnsupported.Store(true)
		err = o.writeAll(pieces, off, 0)
	}
	return err
}

// saveLastBlock saves the last block of a write at offset off, provided that the write includes the
// start of that block.
func (u *UncachedWriter) saveLastBlock(o osFile, pieces [][]byte, off int64) {
	end := off
	for _, p := range pieces {
		end += int64(len(p))
	}
	u.turn = 1 - u.turn
	u.file, u.at = o, max(end-1, 0)&^(blockSize-1)
	u.saved = u.at >= off
	left := u.block[u.turn][:end-u.at]
	for i := len(pieces) - 1; u.saved && i >= 0 && len(left) > 0; i-- {
		p := pieces[i][max(0, len(pieces[i])-len(left)):]
		copy(left[len(left)-len(p):], p)
		left = left[:len(left)-len(p)]
	}
}

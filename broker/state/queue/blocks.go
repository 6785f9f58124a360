package queue

import (
	"sync"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Rows are usually read sequentially, so they are read from sidecars in blocks. All sidecars share
// one small block cache.
const (
	blockRows     = 128
	cachedBlocks  = 64
	minCachedRows = 8 // reads of fewer rows bypass the cache
)

// rowBlock is a cached block of encoded rows.
type rowBlock struct {
	mu    sync.Mutex
	owner *sidecar // nil if the block is unused
	at    int64    // file offset
	data  [blockRows * rowBytes]byte
}

var rowBlocks [cachedBlocks]rowBlock

// read copies encoded rows at file offset at into b and returns the number of bytes copied. It may
// stop early at the end of a block.
func (s *sidecar) read(b []byte, at int64) (int, error) {
	number := (at - sidecarHeader) / int64(len(rowBlocks[0].data))
	begin := sidecarHeader + number*int64(len(rowBlocks[0].data))
	k := &rowBlocks[(uint64(number)+31*s.seq)%cachedBlocks]
	if len(b) < minCachedRows*rowBytes || !k.mu.TryLock() { // don't wait: the lock holder may be blocked on disk I/O
		return vfs.ReadLikelyCached(s.file, b, at)
	}
	defer k.mu.Unlock()
	rows := k.data[:min(int64(len(k.data)), s.rowsEnd-begin)]
	if k.owner != s || k.at != begin {
		k.owner = nil
		_, err := vfs.ReadLikelyCached(s.file, rows, begin)
		if err != nil {
			return 0, err
		}
		k.owner, k.at = s, begin
	}
	return copy(b, rows[at-begin:]), nil
}

// evictBlocks removes the sidecar's rows from the block cache.
func (s *sidecar) evictBlocks() {
	for i := range rowBlocks {
		k := &rowBlocks[i]
		k.mu.Lock()
		if k.owner == s {
			k.owner = nil
		}
		k.mu.Unlock()
	}
}

package queue

import (
	"sync"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A reader of rows of a sidecar asks for the following ones next. So they are read in blocks, and the last blocks of
// all sidecars stay in memory.
const (
	blockRows  = 128
	blocksKept = 64
	blockMin   = 8 // fewer rows are read alone
)

// rowBlock is rows as they are in their file.
type rowBlock struct {
	mu   sync.Mutex
	of   *sidecar // nil: none
	at   int64    // file offset
	data [blockRows * rowBytes]byte
}

var rowBlocks [blocksKept]rowBlock

// read fills b with rows from file offset at on, up to the end of their block, and gives how many bytes these are.
func (s *sidecar) read(b []byte, at int64) (int, error) {
	number := (at - sidecarHeader) / int64(len(rowBlocks[0].data))
	begin := sidecarHeader + number*int64(len(rowBlocks[0].data))
	k := &rowBlocks[(uint64(number)+31*s.seq)%blocksKept]
	if len(b) < blockMin*rowBytes || !k.mu.TryLock() { // the lock's holder may wait for the disk
		return vfs.ReadLikelyCached(s.file, b, at)
	}
	defer k.mu.Unlock()
	rows := k.data[:min(int64(len(k.data)), s.rowsEnd-begin)]
	if k.of != s || k.at != begin {
		k.of = nil
		_, err := vfs.ReadLikelyCached(s.file, rows, begin)
		if err != nil {
			return 0, err
		}
		k.of, k.at = s, begin
	}
	return copy(b, rows[at-begin:]), nil
}

// forget has the sidecar's rows read anew.
func (s *sidecar) forget() {
	for i := range rowBlocks {
		k := &rowBlocks[i]
		k.mu.Lock()
		if k.of == s {
			k.of = nil
		}
		k.mu.Unlock()
	}
}

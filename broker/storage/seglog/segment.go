package seglog

import (
	"fmt"
	"path/filepath"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// segment is one file of the log. Its header fields never change, and its table grows only while it
// is active.
type segment struct {
	segmentHeader
	name   string
	handle atomic.Pointer[vfs.File]

	growing     atomic.Bool  // it is the active segment
	readAheadTo atomic.Int64 // see readAhead

	mu struct {
		sync.RWMutex
		table   table
		loaded  bool // table is in memory, except for its offsets if evicted is set
		evicted bool
		saved   bool   // the segment is sealed and its table is on disk, so the offsets may be evicted
		end     uint32 // file offset just past the last record
		endPos  int64
		last    uint64 // index of the last entry; firstIndex-1 if the segment is empty
	}
}

func newSegment(h segmentHeader, name string, f vfs.File) *segment {
	s := &segment{segmentHeader: h, name: name}
	s.handle.Store(&f)
	return s
}

// file returns the segment's current file, which Reopen may replace.
func (s *segment) file() vfs.File { return *s.handle.Load() }

// table maps the entries of one segment to their file offsets and terms.
type table struct {
	offsets []uint32 // file offset of entry firstIndex+i
	terms   []termRun
	locals  []localRun
}

// termRun records the term of a run of entries that starts at index.
type termRun struct{ index, term uint64 }

// localRun records the total size of the local records that precede position pos in the file.
type localRun struct {
	pos   int64
	bytes uint32
}

func segmentName(dir string, seq uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%012d.seg", seq))
}

func (t *table) addEntry(index, term uint64, offset uint32) {
	t.offsets = append(t.offsets, offset)
	if n := len(t.terms); n == 0 || t.terms[n-1].term != term {
		t.terms = append(t.terms, termRun{index, term})
	}
}

func (t *table) addLocal(pos int64, size uint32) {
	n := len(t.locals)
	if n > 0 && t.locals[n-1].pos == pos {
		t.locals[n-1].bytes += size
		return
	}
	before := uint32(0)
	if n > 0 {
		before = t.locals[n-1].bytes
	}
	t.locals = append(t.locals, localRun{pos, before + size})
}

// localBefore returns the total size of the local records before position pos.
func (t *table) localBefore(pos int64) uint32 {
	i := sort.Search(len(t.locals), func(i int) bool { return t.locals[i].pos > pos })
	if i == 0 {
		return 0
	}
	return t.locals[i-1].bytes
}

func (t *table) term(index uint64) uint64 {
	i := sort.Search(len(t.terms), func(i int) bool { return t.terms[i].index > index })
	return t.terms[i-1].term
}

// truncate removes the entry at index, whose position is pos, and all later entries.
func (t *table) truncate(first, index uint64, pos int64) {
	t.offsets = t.offsets[:index-first]
	for n := len(t.terms); n > 0 && t.terms[n-1].index >= index; n-- {
		t.terms = t.terms[:n-1]
	}
	for n := len(t.locals); n > 0 && t.locals[n-1].pos > pos; n-- {
		t.locals = t.locals[:n-1]
	}
}

// offsetOfLocked returns the file offset of position pos. The caller must hold s.mu.
func (s *segment) offsetOfLocked(pos int64) int64 {
	return SegmentHeaderSize + pos - s.firstPos + int64(s.mu.table.localBefore(pos))
}

// bounds returns the segment's current last index and end position.
func (s *segment) bounds() (last uint64, endPos int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.last, s.mu.endPos
}

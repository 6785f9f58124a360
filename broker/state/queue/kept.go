package queue

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Some messages outlive their log segment (see package retained). Their rows and keys stay in the index
// as a kept segment, which has its own sidecar (NNN.dlx) covering only those messages. Kept
// segments are older than all log segments. Either all messages of a queue are kept or none are, so
// its offsets have no gaps. If a kept segment is missing, the queue drops the rows before the gap.

// KeptExt is the file name extension of kept segments' sidecars.
const KeptExt = ".dlx"

// NewKept returns an empty index for building the sidecars of kept segments.
func NewKept(from *Index) *Index {
	x := New(from.fs, from.dir, from.log)
	x.ext = KeptExt
	return x
}

// Any reports whether any topic whose name starts with prefix has messages.
func (x *Index) Any(prefix string) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for name, t := range x.topics {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		for _, q := range t.Queues() {
			if first, end, _ := q.Bounds(); end > first {
				return true
			}
		}
	}
	return false
}

// Span returns the range of the queue's offsets that segment seq holds.
func (q *Queue) Span(seq uint64) (first, count int64) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	for _, r := range q.runs {
		if r.seq == seq {
			return r.first, r.count
		}
	}
	return 0, 0
}

// Keep turns segment seq into a kept segment, using the sidecar from made, an index of only the messages to
// keep. DropBefore later removes the segment's other rows. Only the shard's goroutine may call it.
func (x *Index) Keep(seq uint64, made *Index) error {
	fresh := made.segment(seq)
	if fresh == nil || fresh.side == nil {
		return fmt.Errorf("queue: no sidecar of segment %d to keep", seq)
	}
	side := fresh.side
	dirs, err := side.directory()
	if err != nil {
		return err
	}
	for _, d := range dirs {
		if t := x.Lookup(string(d.topic)); t != nil {
			if q := t.Find(d.queue); q != nil {
				q.keep(side, d)
			}
		}
	}
	x.addKept(side)
	return nil
}

func (x *Index) addKept(side *sidecar) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.kept = append(x.kept[:len(x.kept):len(x.kept)], &segmentIndex{seq: side.seq, side: side})
}

func (q *Queue) keep(side *sidecar, d directory) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, r := range q.runs {
		if r.seq == side.seq && r.first == d.first && r.count == d.count {
			// Allocate a new run: the old one would pin the array that Load allocated for the whole
			// segment.
			q.runs[i] = &run{seq: r.seq, first: r.first, count: r.count, at: d.at, kept: true}
			q.runs[i].side.Store(side)
		}
	}
}

// LoadKept is like Load for a kept segment. Kept segments must be loaded oldest first, before any
// log segment.
func (x *Index) LoadKept(seq uint64, created func(topic string) (int64, bool)) error {
	made := NewKept(x)
	var dirs directories
	side, err := made.openSidecar(seq, &dirs)
	if err != nil {
		return err
	}
	for _, d := range dirs.all {
		at, ok := created(string(d.topic))
		if !ok || d.firstPos < at {
			continue
		}
		r := &run{seq: seq, first: d.first, count: d.count, at: d.at, kept: true}
		r.side.Store(side)
		q := x.Topic(string(d.topic), at).Queue(d.queue)
		q.mu.Lock()
		q.dropKeptIfGap(d.first)
		q.runs = append(q.runs, r)
		q.end, q.last = max(q.end, d.first+d.count), max(q.last, d.lastMillis)
		q.Next = q.end
		q.mu.Unlock()
	}
	x.addKept(side)
	return nil
}

// dropKeptIfGap discards the queue's kept runs unless they end at offset first.
func (q *Queue) dropKeptIfGap(first int64) {
	if n := len(q.runs); n > 0 && q.runs[n-1].kept && q.runs[n-1].first+q.runs[n-1].count != first {
		q.runs = nil
	}
}

// DropKept removes the kept segments before seq from the index and deletes their sidecars.
func (x *Index) DropKept(seq uint64) error {
	for _, t := range x.Topics() {
		for _, q := range t.Queues() {
			q.dropKept(seq)
		}
	}
	x.mu.Lock()
	n := 0
	for n < len(x.kept) && x.kept[n].seq < seq {
		n++
	}
	gone := x.kept[:n]
	x.kept = append([]*segmentIndex(nil), x.kept[n:]...)
	x.mu.Unlock()
	var errs error
	for _, s := range gone {
		errs = errors.Join(errs, s.side.file.(io.Closer).Close(), x.fs.Remove(sidecarName(x.dir, s.seq, KeptExt)))
	}
	return errs
}

func (q *Queue) dropKept(seq uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for n < len(q.runs) && q.runs[n].kept && q.runs[n].seq < seq {
		n++
	}
	if n > 0 {
		q.runs = append([]*run(nil), q.runs[n:]...)
	}
}

// RemoveKept deletes the sidecar of a kept segment that is not in any index.
func RemoveKept(fs vfs.FS, dir string, seq uint64) error {
	return fs.Remove(sidecarName(dir, seq, KeptExt))
}

package queue

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Some messages outlive their log segment (see package retained). Their rows and keys stay in the index, in a sidecar
// that covers only those messages. Retained messages are older than all log segments. A queue retains all its messages
// from some offset on, so its offsets have no gaps. If a file is missing, the queue starts after the gap, unless
// SetMissing has been called.

// Retained is the index of one file of retained messages.
type Retained struct {
	Spans   []Span // without those of topics that were deleted before the file was opened
	Orphans int64  // number of messages of those topics
	side    *sidecar
	sizes   atomic.Pointer[[]int64] // see Measure
}

// Span is the range of offsets [First, End) that a file holds for one queue.
type Span struct {
	Queue          *Queue
	First, End     int64
	at, lastMillis int64
}

// NewRetained returns an empty index for building a sidecar whose name has the given suffix after its segment number.
func NewRetained(from *Index, suffix string) *Index {
	x := New(from.fs, from.dir, from.log)
	x.ext = suffix
	return x
}

// OpenRetained opens a sidecar that an index from NewRetained has sealed.
func (x *Index) OpenRetained(seq uint64, suffix string) (*Retained, error) {
	var dirs directories
	side, err := NewRetained(x, suffix).openSidecar(seq, &dirs)
	if err != nil {
		return nil, err
	}
	r := &Retained{side: side}
	for _, d := range dirs.all {
		if t := x.Lookup(string(d.topic)); t != nil && d.firstPos >= t.CreatedPos {
			r.Spans = append(r.Spans, Span{t.Queue(d.queue), d.first, d.first + d.count, d.at, d.lastMillis})
		} else {
			r.Orphans += d.count
		}
	}
	return r, nil
}

// ReadRetained calls f for each row of such a sidecar, queue by queue. The queues have only their topic and ID.
func ReadRetained(fsys vfs.FS, dir string, seq uint64, suffix string, f func(q *Queue, offset int64, r Row)) error {
	var dirs directories
	side, err := NewRetained(New(fsys, dir, slog.New(slog.DiscardHandler)), suffix).openSidecar(seq, &dirs)
	if err != nil {
		return err
	}
	defer side.file.(io.Closer).Close()
	for _, d := range dirs.all {
		q := &Queue{Topic: string(d.topic), ID: d.queue}
		rows, err := side.rows(nil, d.at, 0, d.count)
		if err != nil {
			return err
		}
		for i, r := range rows {
			f(q, d.first+int64(i), r)
		}
	}
	return nil
}

// ReadRanges calls f with the offsets [first, end) that a sidecar holds for each queue, and the log position of the first
// of those messages. It does not change x.
func (x *Index) ReadRanges(seq uint64, suffix string, f func(topic string, id int32, pos, first, end int64)) error {
	var dirs directories
	side, err := NewRetained(x, suffix).openSidecar(seq, &dirs)
	if err != nil {
		return err
	}
	for _, d := range dirs.all {
		f(string(d.topic), d.queue, d.firstPos, d.first, d.first+d.count)
	}
	return side.file.Close()
}

// Verify checks the checksum of the rows and keys.
func (r *Retained) Verify() error { return r.side.verify() }

// Damaged reports whether a read has found a corrupt row since the previous call.
func (r *Retained) Damaged() bool { return r.side.corrupt.Swap(false) }

// Close closes the sidecar, which must no longer be in an index.
func (r *Retained) Close() error { return r.side.file.(io.Closer).Close() }

// run returns the run of a span's rows from offset first on.
func (r *Retained) run(s Span, first int64) *run {
	made := &run{seq: r.side.seq, first: first, count: s.End - first, at: s.at + (first-s.First)*rowBytes, retained: true}
	made.side.Store(r.side)
	return made
}

// LoadRetained is like Load for retained messages. They must be loaded oldest first, before any log segment.
func (x *Index) LoadRetained(r *Retained) {
	for _, s := range r.Spans {
		s.Queue.load(r.run(s, s.First), s.lastMillis)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.retained = append(x.retained, &segmentIndex{seq: r.side.seq, side: r.side})
}

// ReplaceRetained moves rows to next, from the log segment or the old files that it was made from. The other rows of
// the old files are dropped. next may be nil. Only the shard's goroutine may call it.
func (x *Index) ReplaceRetained(old []*Retained, next *Retained) {
	if next != nil {
		for _, s := range next.Spans {
			s.Queue.move(next, s)
		}
	}
	gone := map[*sidecar]bool{}
	for _, r := range old {
		gone[r.side] = true
		for _, s := range r.Spans {
			s.Queue.dropThrough(r.side)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.retained = slices.DeleteFunc(x.retained, func(s *segmentIndex) bool { return gone[s.side] })
	if next != nil {
		i, _ := slices.BinarySearchFunc(x.retained, next.side.seq, func(s *segmentIndex, seq uint64) int { return cmp.Compare(s.seq, seq) })
		x.retained = slices.Insert(x.retained, i, &segmentIndex{seq: next.side.seq, side: next.side})
	}
}

// move replaces the runs that s covers with one run in r.
func (q *Queue) move(r *Retained, s Span) {
	q.mu.Lock()
	defer q.mu.Unlock()
	from, to := max(q.runAt(s.First), 0), q.runAt(s.End-1)
	if to < 0 || q.runs[to].first+q.runs[to].count != s.End {
		return
	}
	first := max(s.First, q.runs[from].first)
	if q.runs[from].first < first { // everything earlier has expired
		from = 0
	}
	q.runs = slices.Replace(q.runs, from, to+1, r.run(s, first))
}

// dropThrough removes the run that is in side, and all earlier ones.
func (q *Queue) dropThrough(side *sidecar) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i, ok := q.runOf(side.seq); ok && q.runs[i].side.Load() == side {
		q.runs = slices.Delete(q.runs, 0, i+1)
	}
}

// runOf returns the index of the run in segment seq.
func (q *Queue) runOf(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(q.runs, seq, func(r *run, seq uint64) int { return cmp.Compare(r.seq, seq) })
}

// noteGap records a gap unless the queue's retained runs end at offset first.
func (q *Queue) noteGap(first int64) {
	if n := len(q.runs); n > 0 && q.runs[n-1].retained && q.runs[n-1].first+q.runs[n-1].count != first {
		q.resumes = first
	}
}

// HasMessages reports whether any topic whose name starts with prefix has messages.
func (x *Index) HasMessages(prefix string) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for name, t := range x.topics {
		if strings.HasPrefix(name, prefix) && t.MessageCount() > 0 {
			return true
		}
	}
	return false
}

// Span returns the offsets [first, end) of the queue's messages in segment seq, including the expired ones.
func (q *Queue) Span(seq uint64) (first, end int64) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if i, ok := q.runOf(seq); ok {
		return q.runs[i].first, q.runs[i].first + q.runs[i].count
	}
	return 0, 0
}

// FirstFrom returns the offset of the first message in segment seq or later, or the end of the queue.
func (q *Queue) FirstFrom(seq uint64) int64 {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if i, _ := q.runOf(seq); i < len(q.runs) {
		return q.runs[i].first
	}
	return q.end
}

// EndBefore returns the offset after the last message before segment seq, or 0. It differs from FirstFrom only next to
// messages that are absent.
func (q *Queue) EndBefore(seq uint64) int64 {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if i, _ := q.runOf(seq); i > 0 {
		return q.runs[i-1].first + q.runs[i-1].count
	}
	return 0
}

// Lacks returns the number of offsets from the first unexpired one to the end of the last gap. It is 0 if the queue has
// all its unexpired messages.
func (q *Queue) Lacks() int64 {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.storedLocked() - q.expired
}

// HasRetained reports whether some of the queue's unexpired messages have outlived their segment.
func (q *Queue) HasRetained() bool {
	q.mu.RLock()
	defer q.mu.RUnlock()
	i := max(q.runAt(q.expired), 0)
	return i < len(q.runs) && q.runs[i].retained
}

// ErrMissing is returned, in a Gap, for the offsets that SetMissing has added to a queue.
var ErrMissing = errors.New("queue: a file of retained messages is damaged or missing; see the broker's log")

// A Gap is a range of unexpired offsets, [From, To), that no file holds. As an error, it wraps ErrMissing.
type Gap struct{ From, To int64 }

func (g Gap) Error() string { return fmt.Sprintf("offsets %d to %d: %v", g.From, g.To-1, ErrMissing) }
func (g Gap) Unwrap() error { return ErrMissing }

// gapAfter returns the offsets between run i, which may be -1, and the next one. The range can be empty.
func (q *Queue) gapAfter(i int) Gap {
	g := Gap{q.expired, q.end}
	if i >= 0 {
		g.From = max(g.From, q.runs[i].first+q.runs[i].count)
	}
	if i+1 < len(q.runs) {
		g.To = q.runs[i+1].first
	}
	return g
}

// Gaps returns the queue's gaps, oldest first.
func (q *Queue) Gaps() (gaps []Gap) {
	q.mu.RLock()
	defer q.mu.RUnlock()
	for i := -1; i < len(q.runs); i++ {
		if g := q.gapAfter(i); g.From < g.To {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// SetMissing extends the queue back to its first unexpired offset, so that consumers wait there for a repair instead of
// skipping messages.
func (q *Queue) SetMissing(missing bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.missing = missing
}

// Expire makes the messages before an offset unreadable. Only the shard's goroutine may call it.
func (q *Queue) Expire(before int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.expired = max(q.expired, min(before, q.end))
}

// Expired returns the highest offset that was passed to Expire. Unlike the first offset, it is the same on all replicas.
func (q *Queue) Expired() int64 {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.expired
}

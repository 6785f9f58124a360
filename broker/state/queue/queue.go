package queue

import (
	"errors"
	"io/fs"
	"sort"
	"sync"
	"sync/atomic"
)

// Row is the index entry of one message.
type Row struct {
	Pos     int64 // log position (RocketMQ's physical offset)
	Size    uint32
	TagHash int32
	Millis  int64  // store time, in Unix milliseconds
	Sum     uint32 // message.View.EnvelopeSum
}

// run is a range of consecutive rows whose messages are in one segment.
type run struct {
	seq      uint64 // sequence number of the segment
	first    int64
	count    int64
	rows     []Row                   // in memory until the segment is sealed
	side     atomic.Pointer[sidecar] // holds the rows once the segment is sealed
	at       int64                   // file offset of the rows in the sidecar
	retained bool                    // the messages outlive their segment; see retained.go
	bytes    atomic.Int64            // size of the messages, once SealedBytes has read it
}

// Queue is the index of one queue of a topic.
type Queue struct {
	Topic string
	ID    int32

	mu        sync.RWMutex
	runs      []*run
	end       int64 // offset after the last applied message
	expired   int64 // see Expire
	missing   bool  // see SetMissing
	resumes   int64 // offset after the last gap between runs, or 0
	last      int64 // store time of the newest row, in Unix milliseconds
	spareRows []Row // buffer of a sealed run, for reuse by the next run

	// Next is the next offset to assign. The shard's goroutine owns Next, Head, Tail and Dead.
	Next       int64
	Head, Tail int32 // ends of the shard's list of this queue's messages in the raft entry being built
	Dead       bool  // the topic was deleted, so the queue accepts no more messages

	// Waiters is the number of long polls waiting on this queue.
	Waiters atomic.Int32

	lite       LiteIndex                      // set only for the queue of a lite topic
	storeTimes atomic.Pointer[storeTimeCache] // see StoreTimeAt
}

// Bounds returns the queue's first offset, the offset after its last message, and the newest store
// time in Unix milliseconds (0 if it never had a message).
func (q *Queue) Bounds() (minOffset, maxOffset, lastMillis int64) {
	if q.lite != nil {
		return q.lite.Bounds(q.Topic, q.ID)
	}
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.minLocked(), q.end, q.last
}

func (q *Queue) minLocked() int64 {
	if q.missing {
		return q.expired
	}
	return q.storedLocked()
}

// storedLocked returns the first unexpired offset from which the queue has no gaps.
func (q *Queue) storedLocked() int64 {
	if len(q.runs) == 0 {
		return q.end
	}
	return max(q.runs[0].first, q.resumes, q.expired)
}

// runAt returns the index of the last run that starts at or before offset, or -1.
func (q *Queue) runAt(offset int64) int {
	return sort.Search(len(q.runs), func(i int) bool { return q.runs[i].first > offset }) - 1
}

// add appends rows from segment seq. If that starts a new run, it returns the run.
func (q *Queue) add(seq uint64, rows []Row) *run {
	q.mu.Lock()
	defer q.mu.Unlock()
	var started *run
	n := len(q.runs)
	if n == 0 || q.runs[n-1].seq != seq {
		started = &run{seq: seq, first: q.end}
		if n > 0 && q.runs[n-1].seq == seq-1 { // expect about as many rows as in the previous segment
			before := q.runs[n-1].count
			started.rows = q.spareRows
			if capacity := int64(cap(q.spareRows)); capacity < before || capacity > 2*before { // don't hold on to an oversized buffer after a burst
				started.rows = make([]Row, 0, before+before/8)
			}
		}
		q.spareRows = nil
		q.runs = append(q.runs, started)
		n++
	}
	open := q.runs[n-1]
	// Double the capacity: append grows by 25%, which would copy each row four times.
	if had := len(open.rows); had+len(rows) > cap(open.rows) {
		open.rows = append(make([]Row, 0, had+max(had, len(rows))), open.rows...)
	}
	open.rows = append(open.rows, rows...)
	open.count += int64(len(rows))
	q.end += int64(len(rows))
	q.last = rows[len(rows)-1].Millis
	return started
}

// markSealed records that r's rows are now in side, at file offset at. If the queue continues in a
// later segment, it keeps r's buffer for its next run.
func (q *Queue) markSealed(r *run, side *sidecar, at int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.spareRows = nil
	if n := len(q.runs); n > 0 && q.runs[n-1].seq > r.seq {
		q.spareRows = r.rows[:0]
	}
	r.at, r.rows = at, nil
	r.side.Store(side)
}

// Rows appends up to n rows to dst, starting at offset. It appends nothing if offset is out of
// bounds or retention deletes it concurrently. Rows stops at the end of a run, so callers must call
// it again for more.
func (q *Queue) Rows(dst []Row, offset int64, n int) ([]Row, error) {
	if q.lite != nil {
		return q.lite.Rows(dst, q.Topic, q.ID, offset, n)
	}
	return q.rows(dst, offset, n, false)
}

// StoredRows is like Rows, but includes the expired messages that are still on the disk.
func (q *Queue) StoredRows(dst []Row, offset int64, n int) ([]Row, error) {
	return q.rows(dst, offset, n, true)
}

func (q *Queue) rows(dst []Row, offset int64, n int, expiredToo bool) ([]Row, error) {
	q.mu.RLock()
	i := q.runAt(offset)
	if i < 0 || offset < q.expired && !expiredToo || offset >= q.runs[i].first+q.runs[i].count {
		defer q.mu.RUnlock()
		if q.missing && q.expired <= offset && offset < q.end {
			return dst, q.gapAfter(i)
		}
		return dst, nil
	}
	r := q.runs[i]
	from := offset - r.first
	to := min(from+int64(n), r.count)
	if s, at := r.side.Load(), r.at; s != nil {
		q.mu.RUnlock()
		rows, err := s.rows(dst, at, from, to)
		if errors.Is(err, fs.ErrClosed) {
			return dst, nil
		}
		return rows, err
	}
	dst = append(dst, r.rows[from:to]...)
	q.mu.RUnlock()
	return dst, nil
}

// OffsetByTime returns the offset of the first message stored at or after millis, or the end of the queue if there is
// none. With upper, it returns the last message stored at or before millis, or the first offset if there is none.
// If that message may be one of those in a Gap, the error is the Gap.
func (q *Queue) OffsetByTime(millis int64, upper bool) (int64, error) {
	lo, hi, newest := q.Bounds()
	var row []Row
	var gap Gap // the last one that the search has met
	for lo < hi {
		mid := lo + (hi-lo)/2
		var err error
		row, err = q.Rows(row[:0], mid, 1)
		if g, ok := errors.AsType[Gap](err); ok { // missing messages are no newer than the one that follows them
			gap = g
			row, err = q.Rows(row[:0], g.To, 1)
			if len(row) == 0 {
				row = append(row, Row{Millis: newest})
			}
		}
		if err != nil {
			return 0, err
		}
		if len(row) == 0 { // deleted by retention during the search
			lo = mid + 1
			continue
		}
		if row[0].Millis >= millis && !upper || row[0].Millis > millis {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	if gap.From <= lo && lo < gap.To {
		return 0, gap
	}
	if upper {
		lo--
	}
	first, end, _ := q.Bounds() // retention may have advanced the first offset
	return max(first, min(lo, end)), nil
}

// dropBefore removes the runs of the segments before seq. Retained runs remain unless that would leave a gap after
// them.
func (q *Queue) dropBefore(seq uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, _ := q.runOf(seq)
	for n > 0 && q.runs[n-1].retained {
		n--
	}
	if n > 0 {
		q.runs = append([]*run(nil), q.runs[n:]...)
	}
}

package service

import (
	"container/heap"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Limits of a RangeReader.
const (
	rangeRows      = 128       // index rows that are loaded at a time from each queue
	rangePageBytes = 128 << 10 // size at which a page ends; small pages stay in the CPU's cache
	// rangePageSpan limits the part of the log that one page spans, and so the downloads from tiered storage.
	rangePageSpan = 4 << 20
)

// A RangeReader reads a topic's messages from this replica, newest first. It merges the queues by log position, so that
// it passes over the log, and over tiered storage, only once. It does not affect any consumer group or the delivery
// journal, and is not safe for concurrent use.
type RangeReader struct {
	inspect.RangeInfo
	store  *core.Store
	queues rangeHeap

	rows  []queue.Row
	buf   []byte
	views []message.View
}

// A rangeQueue is the unread part of one queue: the offsets [first, end), followed by rows.
type rangeQueue struct {
	q          *queue.Queue
	first, end int64
	rows       []queue.Row
}

// OpenRange returns a reader for the messages that r selects now.
func (s *Inspect) OpenRange(r inspect.RangeQuery) (*RangeReader, *core.Error) {
	reader := &RangeReader{store: s.store}
	e, ok := s.store.Catalog.Topic(r.Topic)
	reader.Exists = ok
	if t := s.store.Index.Lookup(r.Topic); t != nil {
		queues := t.Queues()
		if e.Attributes[catalog.MessageType] == catalog.TypeLite {
			reader.Lite = true
			queues, reader.MoreLites = s.liteQueues(t, &r)
		}
		logSince := s.EarliestMessage()
		for _, q := range queues {
			if err := reader.add(q, &r, logSince); err != nil {
				return nil, s.store.Unreadable(err)
			}
		}
	}
	heap.Init(&reader.queues)
	reader.Index = s.store.Shard.Visible()
	return reader, nil
}

// OpenRangeAsLeader is like OpenRange, but fails unless this replica is confirmed to be the leader.
func (s *Inspect) OpenRangeAsLeader(r inspect.RangeQuery) (reader *RangeReader, err *core.Error) {
	_, err = s.store.AsLeader(func() (_ int64, err *core.Error) {
		reader, err = s.OpenRange(r)
		return 0, err
	})
	return reader, err
}

// AwaitEntry waits until this replica has applied a log entry.
func (s *Inspect) AwaitEntry(ctx context.Context, index uint64) error {
	return s.store.Shard.Wait(ctx, index)
}

// liteQueues returns the queues of the lite topics that r selects, and reports whether it left some out.
func (s *Inspect) liteQueues(t *queue.Topic, r *inspect.RangeQuery) (queues []*queue.Queue, more bool) {
	if r.Lite != "" {
		if l, ok := s.store.Shard.Lite().Find(r.Topic, r.Lite); ok {
			queues = append(queues, t.Queue(l.ID))
		}
		return queues, false
	}
	for l := range s.store.Shard.Lite().Snapshot().Newest(r.Topic) {
		if l.LastMillis < r.FromMillis {
			break
		}
		if len(queues) == inspect.MaxRangeLites {
			return queues, true
		}
		queues = append(queues, t.Queue(l.ID))
	}
	return queues, false
}

// add includes the messages that r selects in q. logSince is the start of the oldest segment, in Unix ms.
func (rd *RangeReader) add(q *queue.Queue, r *inspect.RangeQuery, logSince int64) error {
	before := r.Before
	if before == 0 {
		before = math.MaxInt64
	}
	// Store times never decrease along the log, so both ends can be found by bisection.
	end, err := searchRows(q, func(row *queue.Row) bool { return row.Millis >= r.ToMillis || row.Pos >= before })
	if err != nil {
		return err
	}
	first, err := q.OffsetByTime(r.FromMillis, false)
	if err != nil {
		return err
	}
	if oldest, _, until := q.Bounds(); oldest > 0 && first <= oldest {
		if rows, _ := q.Rows(nil, oldest, 1); len(rows) > 0 {
			until = rows[0].Millis
		}
		if logSince > 0 {
			until = min(until, logSince)
		}
		if until >= r.FromMillis {
			rd.DeletedUntil = max(rd.DeletedUntil, until)
		}
	}
	rd.Messages += max(0, end-first)
	part := &rangeQueue{q: q, first: first, end: end}
	if err := part.load(); err != nil || len(part.rows) == 0 {
		return err
	}
	rd.End = max(rd.End, part.newest().Pos+1)
	rd.queues = append(rd.queues, part)
	return nil
}

// searchRows returns the first offset of q whose row satisfies after, or the end of q.
func searchRows(q *queue.Queue, after func(*queue.Row) bool) (int64, error) {
	lo, hi, _ := q.Bounds()
	var rows []queue.Row
	for lo < hi {
		mid := lo + (hi-lo)/2
		var err error
		if rows, err = q.Rows(rows[:0], mid, 1); err != nil {
			return 0, err
		}
		if len(rows) > 0 && after(&rows[0]) {
			hi = mid
		} else { // also if retention has just deleted the row
			lo = mid + 1
		}
	}
	return lo, nil
}

func (p *rangeQueue) newest() queue.Row { return p.rows[len(p.rows)-1] }

// load replaces p.rows with the newest rows that have not been loaded yet. It leaves p.rows empty if none remain.
func (p *rangeQueue) load() (err error) {
	p.rows = p.rows[:0]
	from := max(p.first, p.end-rangeRows)
	for at := from; at < p.end; at = from + int64(len(p.rows)) {
		had := len(p.rows)
		if p.rows, err = p.q.Rows(p.rows, at, int(p.end-at)); err != nil {
			return err
		}
		if len(p.rows) == had { // retention has deleted this row and all older ones
			oldest, _, _ := p.q.Bounds()
			p.first = max(at+1, oldest)
			from, p.rows = p.first, p.rows[:0]
		}
	}
	p.end = from
	return nil
}

// Next implements inspect.Range.Next. After an error, the reader must not be used.
func (rd *RangeReader) Next() ([]message.View, error) {
	rd.buf = rd.buf[:0]
	for len(rd.buf) == 0 && len(rd.queues) > 0 {
		size, err := rd.nextRows()
		if err == nil {
			err = rd.read(size)
		}
		if err != nil {
			return nil, err
		}
	}
	rd.views = rd.views[:0]
	for rest := rd.buf; len(rest) > 0; {
		var v message.View
		v, rest = message.First(rest)
		rd.views = append(rd.views, v)
	}
	slices.Reverse(rd.views)
	return rd.views, nil
}

// nextRows sets rd.rows to the rows of the next page, in log order, and returns the size of their messages.
func (rd *RangeReader) nextRows() (size int, err error) {
	rd.rows = rd.rows[:0]
	for len(rd.queues) > 0 && size < rangePageBytes {
		p := rd.queues[0]
		row := p.newest()
		if len(rd.rows) > 0 && rd.rows[0].Pos-row.Pos > rangePageSpan {
			break
		}
		rd.rows, size = append(rd.rows, row), size+int(row.Size)
		if p.rows = p.rows[:len(p.rows)-1]; len(p.rows) == 0 {
			if err := p.load(); err != nil {
				return 0, err
			}
		}
		if len(p.rows) == 0 {
			heap.Pop(&rd.queues)
		} else {
			heap.Fix(&rd.queues, 0)
		}
	}
	slices.Reverse(rd.rows)
	return size, nil
}

// read reads and verifies the messages of rd.rows into rd.buf, except those that retention has deleted.
func (rd *RangeReader) read(size int) error {
	_, err := rd.store.ReadRun(rd.rows, size, &rd.buf)
	if !errors.Is(err, seglog.ErrCompacted) {
		return err
	}
	for i, row := range rd.rows {
		_, err := rd.store.ReadRun(rd.rows[i:i+1], int(row.Size), &rd.buf)
		if err != nil && !errors.Is(err, seglog.ErrCompacted) {
			return err
		}
	}
	return nil
}

// A rangeHeap holds the queues with unread messages. The one with the newest message is first.
type rangeHeap []*rangeQueue

func (h rangeHeap) Len() int           { return len(h) }
func (h rangeHeap) Less(i, j int) bool { return h[i].newest().Pos > h[j].newest().Pos }
func (h rangeHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *rangeHeap) Push(p any)        { *h = append(*h, p.(*rangeQueue)) }

func (h *rangeHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

package ship

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/recent"
)

// maxRequests limits the calls of Recent that are queued for the next poll. Further calls block.
const maxRequests = 64

// A snapshotRequest asks for a snapshot of everything that was recorded up to a time.
type snapshotRequest struct {
	micros   int64
	response chan *recent.Rows // buffered; receives nil if there is no snapshot
}

// ErrNoSnapshot means that a query cannot read this shipper's rows from memory at the moment.
var ErrNoSnapshot = errors.New("ship: the newest rows are not available from memory")

// Recent returns a snapshot of the rows in memory, up to the present. It writes nothing. It fails at once if the shipper is far behind or
// is writing a large block, because it would not respond soon.
func (s *Shipper) Recent(ctx context.Context) (*recent.Rows, error) {
	q := snapshotRequest{time.Now().UnixMicro(), make(chan *recent.Rows, 2)}
	if s.o.Recent == (recent.Limits{}) || s.busyUntil.Load() == math.MaxInt64 || s.Status().LagMicros > maxFlushLag.Microseconds() {
		return nil, ErrNoSnapshot
	}
	parts := []*Shipper{s}
	if s.o.Leads != nil && s.o.Leads() {
		if log := s.logShipping.running(); log != nil { // otherwise the snapshot's Shippers show that it lacks the log
			parts = append(parts, log)
		}
	}
	for _, part := range parts {
		select {
		case part.requests <- q:
			part.wakeUp()
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrNoSnapshot, ctx.Err())
		}
	}
	snapshots := make([]*recent.Rows, len(parts))
	for i := range snapshots {
		select {
		case snapshots[i] = <-q.response:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrNoSnapshot, ctx.Err())
		}
		if snapshots[i] == nil {
			return nil, ErrNoSnapshot
		}
	}
	return recent.Merge(snapshots...), nil
}

// startRecent creates the buffer. The rows that are already in the store may come from a node whose clock is ahead.
func (s *Shipper) startRecent() {
	if _, ok := s.block.(recent.Block); ok && s.o.Recent != (recent.Limits{}) {
		done := &s.saved.Done
		s.recent = recent.NewBuffer(max(time.Now().UnixMicro(), done.LogMicros+1, done.JournalMicros+1), s.o.Recent)
	}
}

// reloadTimeout limits how long reloading keeps the shipper from its work.
const reloadTimeout = 2 * time.Second

// reloadOnce fills the buffer with the rows from before a restart. Call it right after a write, when the store is known to be up and the
// block is empty. If it fails, queries read those rows from the store.
func (s *Shipper) reloadOnce(ctx context.Context) {
	if s.reloaded || s.recent == nil || s.o.Reload == nil {
		return
	}
	s.reloaded = true
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	began := time.Now()
	block, from, err := s.o.Reload(ctx, began.Add(-s.o.Recent.Age).UnixMicro(), s.o.Recent.Bytes*3/4)
	if err != nil {
		s.o.Logger.Debug("cannot reload the trail's recent rows", "err", err)
	} else if from < began.UnixMicro() {
		s.recent = recent.Reloaded(block, from, s.o.Recent)
	}
}

// isFirstBlock reports whether this part has not written rows yet. Queries cannot read its first rows from memory: those may be older than
// the buffer, and the coverage of a query comes from the records of written blocks.
func (s *Shipper) isFirstBlock() bool { return s.wrote.IsZero() }

func (s *Shipper) receiveRequests() {
	for range len(s.requests) {
		s.waiting = append(s.waiting, <-s.requests)
	}
}

// serveRequests responds to the requests whose time the block has reached. Like flushDue, it stops waiting after EntryTimesTimeout, and the
// snapshot then ends earlier. drained and pollStart are as in through.
func (s *Shipper) serveRequests(drained bool, pollStart time.Time) {
	through := s.through(drained, pollStart)
	due := func(q snapshotRequest) bool {
		return q.micros <= through || time.Since(time.UnixMicro(q.micros)) > s.o.EntryTimesTimeout
	}
	if !slices.ContainsFunc(s.waiting, due) {
		return
	}
	if s.recent == nil {
		s.respond(due, nil)
		return
	}
	rows := s.recent.Snapshot(s.block.(recent.Block), pollStart)
	rows.Through = max(through, s.shippedTo())
	rows.NeedsWrite = len(s.holes) > 0 || s.isFirstBlock() && !s.empty()
	rows.Shippers = []recent.Shipper{{ID: s.id, Unwritten: rows.NeedsWrite || len(rows.Unwritten) > 0}}
	if s.part != partJournal {
		rows.Shippers[0].Log = s.o.Broker
	}
	s.respond(due, rows)
}

// rejectRequests makes all pending calls of Recent fail with ErrNoSnapshot.
func (s *Shipper) rejectRequests() {
	s.receiveRequests()
	s.respond(func(snapshotRequest) bool { return true }, nil)
}

// Progress returns how far the parts of this shipper have written their rows.
func (s *Shipper) Progress() recent.Progress {
	p := recent.Progress{s.id: s.shippedTo()}
	if log := s.logShipping.running(); log != nil {
		p[log.id] = log.shippedTo()
	}
	return p
}

// respond sends a result to some of the waiting requests.
func (s *Shipper) respond(which func(snapshotRequest) bool, rows *recent.Rows) {
	s.waiting = slices.DeleteFunc(s.waiting, func(q snapshotRequest) bool {
		if !which(q) {
			return false
		}
		q.response <- rows
		return true
	})
}

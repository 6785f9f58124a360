package ship

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// flushPoll is the polling interval while a Flush is waiting.
const flushPoll = 5 * time.Millisecond

// maxFlushLag is the largest lag for which Flush waits.
const maxFlushLag = 3 * time.Second

// Flush writes everything that has been recorded so far and waits until it is in the store. If Options.Hold
// is set, queries must call either Flush or Recent first. Flush fails immediately if the trail is far behind,
// because the shipper is then already writing as fast as it can.
func (s *Shipper) Flush(ctx context.Context) error {
	now := time.Now().UnixMicro()
	if lag := time.Duration(s.Status().LagMicros) * time.Microsecond; lag > maxFlushLag && !s.busy() {
		return fmt.Errorf("ship: the trail is %s behind", lag.Round(time.Second))
	}
	s.requestFlush(now)
	return s.Await(ctx, now)
}

// Sizes of blocks.
const (
	busyRows       = 20_000 // the shipper counts as busy while it writes such a block, and during the pause after it
	worthwhileRows = 75_000 // such a block is flushed without a pause, because the fixed cost of its write is small
)

// FlushForQuery is like Flush, but does not wait while the shipper is busy. One console request makes dozens of
// queries, and under heavy traffic each would wait for a separate write. Rows that are not written yet count as lag.
func (s *Shipper) FlushForQuery(ctx context.Context) error {
	if s.busy() {
		s.requestFlush(time.Now().UnixMicro())
		return nil
	}
	return s.Flush(ctx)
}

func (s *Shipper) busy() bool { return time.Now().UnixMicro() < s.root().busyUntil.Load() }

// root returns the parent of a partLog shipper, and otherwise s.
func (s *Shipper) root() *Shipper { return cmp.Or(s.leadership.parent, s) }

// requestFlush asks this shipper, and the partLog shipper that it may be running, to write everything recorded up to a
// time in Unix microseconds.
func (s *Shipper) requestFlush(micros int64) {
	for was := s.flushTo.Load(); was < micros && !s.flushTo.CompareAndSwap(was, micros); was = s.flushTo.Load() {
	}
	s.wakeUp()
	if log := s.logShipping.running(); log != nil {
		log.wakeUp()
	}
}

// wakeUp ends the current wait for the next poll.
func (s *Shipper) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// flushTarget returns the latest time for which a flush was requested.
func (s *Shipper) flushTarget() int64 { return s.root().flushTo.Load() }

// shippedTo returns the time up to which this part has shipped everything.
func (s *Shipper) shippedTo() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.status.ShippedToMicros
}

// flushDue reports whether the current block should be written for a pending Flush. It is true once the block reaches
// the requested time, so that one write is enough, or once that time is more than EntryTimesTimeout ago. It does not
// require the sources to be drained, because under load the newest entry is always waiting for its times from the
// journal. The pause between writes to a slow store still applies, unless the block has worthwhileRows.
func (s *Shipper) flushDue(drained bool, pollStart time.Time) bool {
	wanted := s.flushTarget()
	if wanted <= s.shippedTo() || time.Since(s.wrote) < s.pace() && s.block.Rows() < worthwhileRows {
		return false
	}
	return s.through(drained, pollStart) >= wanted || time.Since(time.UnixMicro(wanted)) > s.o.EntryTimesTimeout
}

// updateHeld records the time up to which rows are either stored or ready to be written on the next Flush. It does
// nothing unless Options.Hold returns a positive duration and a query would wait for the rows.
func (s *Shipper) updateHeld(drained bool, pollStart time.Time) {
	if s.hold() > 0 && !s.busy() {
		s.held.Store(s.through(drained, pollStart))
	}
}

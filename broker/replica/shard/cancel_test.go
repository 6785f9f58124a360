package shard

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// CancelTimer does not report that it is too late while the loop is still applying the entry that delivers the message.
// Its caller would not find the message in the topic, and would report that none was delivered.
func TestLateCancelWaitsForDelivery(t *testing.T) {
	s, _ := openWithParked(t, vfs.NewMem(), 1)
	parked := pending(t, s.Shard)[0]
	result := make(chan error, 1)
	go func() { result <- s.Shard.CancelTimer(t.Context(), "orders", "id", parked.Due, "shop-7") }()
	nextBarrier := func() (complete func(error)) {
		testenv.Await(t, "a read barrier", func() error {
			s.inbox.mu.Lock()
			defer s.inbox.mu.Unlock()
			if len(result) > 0 {
				t.Fatalf("CancelTimer returned %q while the entry was being applied", <-result)
			}
			if len(s.inbox.readers) == 0 {
				return errors.New("none is queued")
			}
			complete, s.inbox.readers = s.inbox.readers[0], nil
			return nil
		})
		return complete
	}

	complete := nextBarrier()
	// An entry's commands are applied before its messages are indexed.
	mustApply(t, s, entry.KindTimerFire, entry.AppendTimerFire(nil, s.Timers().Cursor(), parked.Cursor(), 1))
	complete(nil)
	nextBarrier()(nil)
	if err := <-result; !errors.Is(err, timer.ErrTooLate) {
		t.Fatalf("got %v, want %v", err, timer.ErrTooLate)
	}
}

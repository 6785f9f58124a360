package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const bookings = "bookings"

// The bad release of the accounting service starts after deployAfter. It is rolled back once it has received nothing for
// rollBackAfter, which happens when a user pauses the group.
const (
	deployAfter   = 30 * time.Second
	rollBackAfter = 10 * time.Second
)

// A ledger tracks the orders that the bad release has acknowledged but not booked.
type ledger struct {
	mu       sync.Mutex
	missing  map[string]bool
	lastLost time.Time
}

func (l *ledger) lose(key string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.missing[key], l.lastLost = true, now
}

// book reports whether the order was the last missing one.
func (l *ledger) book(key string) (complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasMissing := l.missing[key]
	delete(l.missing, key)
	return wasMissing && len(l.missing) == 0
}

// idle returns the number of missing orders, and reports whether the bad release has stopped receiving orders.
func (l *ledger) idle(now time.Time) (missing int, idle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.missing), !l.lastLost.IsZero() && now.Sub(l.lastLost) >= rollBackAfter
}

// accounting books each paid order by sending a booking, which the group reporting reads. Its second consumer is a bad
// release that acknowledges orders without booking them, so that users can try pausing, replaying and reconciling.
func (s *shop) accounting(ctx context.Context) error {
	l := &ledger{missing: map[string]bool{}}
	good, err := s.consumer("accounting", "accounting-v1", orders, "paid", func(key string, _ []byte) error {
		if l.book(key) {
			fmt.Println("accounting: every lost order has been booked")
		}
		return s.send(1, bookings, "booked", key, map[string]any{"order": key})
	})
	if err != nil {
		return err
	}
	s.onStop(good.Shutdown)
	reader, err := s.consumer("reporting", "reporting-1", bookings, "*", func(string, []byte) error { return nil })
	if err != nil {
		return err
	}
	s.onStop(reader.Shutdown)
	go s.badRelease(ctx, l)
	return nil
}

func (s *shop) badRelease(ctx context.Context, l *ledger) {
	if wait(ctx, deployAfter); ctx.Err() != nil {
		return
	}
	bad, err := s.consumer("accounting", "accounting-v2", orders, "paid", func(key string, _ []byte) error {
		l.lose(key, time.Now())
		return nil
	})
	if err != nil {
		s.logFailure("accounting", err)
		return
	}
	fmt.Println("accounting: v2 is deployed, and acknowledges orders without booking them")
	missing, idle := 0, false
	for ; !idle && ctx.Err() == nil; missing, idle = l.idle(time.Now()) {
		wait(ctx, time.Second)
	}
	if err := bad.Shutdown(); err != nil {
		s.logFailure("stopping accounting", err)
	}
	fmt.Printf("accounting: v2 is rolled back; %d orders are not booked\n", missing)
}

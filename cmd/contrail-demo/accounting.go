package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const bookings = "bookings"

// The bad release of the accounting service starts after deployAfter. It is rolled back after runsFor, or once it has received nothing
// for rollBackAfter, which happens when a user pauses the group.
const (
	deployAfter   = 30 * time.Second
	runsFor       = 30 * time.Second
	rollBackAfter = 10 * time.Second
)

// A ledger records how often each paid order has been booked.
type ledger struct {
	mu       sync.Mutex
	booked   map[string]int
	missing  map[string]bool // acknowledged by the bad release, and not booked
	lastLost time.Time
}

func newLedger() *ledger { return &ledger{booked: map[string]int{}, missing: map[string]bool{}} }

func (l *ledger) lose(key string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastLost = now
	if l.booked[key] == 0 { // a rebalance also hands it some orders that are booked
		l.missing[key] = true
	}
}

// book reports whether the order was the last missing one.
func (l *ledger) book(key string) (complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wasMissing := l.missing[key]
	delete(l.missing, key)
	l.booked[key]++
	return wasMissing && len(l.missing) == 0
}

// summary describes the ledger.
func (l *ledger) summary() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	repeated := 0
	for _, times := range l.booked {
		if times > 1 {
			repeated++
		}
	}
	if repeated > 0 {
		return fmt.Sprintf("every order is booked, but %d of them more than once", repeated)
	}
	return "every order is booked once"
}

// idle returns the number of missing orders, and reports whether the bad release has stopped receiving orders.
func (l *ledger) idle(now time.Time) (missing int, idle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.missing), !l.lastLost.IsZero() && now.Sub(l.lastLost) >= rollBackAfter
}

// accounting books each paid order by sending a booking, which the group reporting reads. Its second consumer is a bad
// release that acknowledges orders without booking them, so that users can find and replay them.
func (s *shop) accounting(ctx context.Context) error {
	l := newLedger()
	good, err := s.consumer("accounting", "accounting-v1", orders, "paid", func(key string, _ []byte) error {
		if l.book(key) {
			fmt.Println("accounting:", l.summary())
		}
		// Like most applications, this one sets no key. The order's number is only in the body.
		return s.send(3, bookings, "booked", "", map[string]any{"order_no": key, "accountId": 6001})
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
	wait(ctx, deployAfter)
	if ctx.Err() != nil {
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
	for end := time.Now().Add(runsFor); !idle && time.Now().Before(end) && ctx.Err() == nil; missing, idle = l.idle(time.Now()) {
		wait(ctx, time.Second)
	}
	if err := bad.Shutdown(); err != nil {
		s.logFailure("stopping accounting", err)
	}
	fmt.Printf("accounting: v2 is rolled back; %d orders are not booked\n", missing)
}

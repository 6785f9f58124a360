package testenv

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for a condition. It is generous because tests also run on busy machines.
const Timeout = 2 * time.Minute

// Await calls check until it returns nil. It fails the test with the last error after Timeout. The
// pause between calls is a tenth of the time waited so far, from 1 to 250 ms.
func Await(t testing.TB, what string, check func() error) {
	t.Helper()
	start := time.Now()
	for err := check(); err != nil; err = check() {
		waited := time.Since(start)
		if waited > Timeout {
			t.Fatalf("timed out after %v (%s): %v", Timeout, what, err)
		}
		time.Sleep(min(max(waited/10, time.Millisecond), 250*time.Millisecond))
	}
}

var errFalse = errors.New("the condition is still false")

// Eventually is like [Await] for a condition that has no error to report.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Await(t, what, func() error {
		if condition() {
			return nil
		}
		return errFalse
	})
}

package harness

import (
	"fmt"
	"testing"
	"time"
)

// Timeout bounds the waits of a test that is about to fail. It is generous, because the machine may be busy.
const Timeout = 2 * time.Minute

// Await calls check until it returns nil. It fails the test with the last error after Timeout.
func Await(t testing.TB, what string, check func() error) {
	t.Helper()
	end, pause := time.Now().Add(Timeout), 5*time.Millisecond
	for err := check(); err != nil; err = check() {
		if time.Now().After(end) {
			t.Fatalf("timed out after %v waiting for %s: %v", Timeout, what, err)
		}
		time.Sleep(pause)
		pause = min(2*pause, 250*time.Millisecond)
	}
}

// Unless returns nil if ok is true, and otherwise an error with the formatted text.
func Unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

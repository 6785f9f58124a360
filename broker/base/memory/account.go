package memory

import (
	"sync"
	"sync/atomic"
	"time"
)

// MaxWait is the longest time that Account.Wait blocks.
const MaxWait = time.Second

// An Account counts the bytes in use for one purpose. It admits work until it is full, so the last request may exceed
// the limit, and a request that is larger than the limit can still be served.
type Account struct {
	Name string // the value of the label "limit" in metrics

	used, limit, reached atomic.Int64

	mu    sync.Mutex
	eased chan struct{} // closed when the account stops being tight; nil if no goroutine has waited since then
}

// Add adds n bytes to the account. A negative n releases bytes.
func (a *Account) Add(n int) {
	used := a.used.Add(int64(n))
	if half := a.limit.Load() / 2; used <= half && used-int64(n) > half {
		a.mu.Lock()
		if a.eased != nil {
			close(a.eased)
			a.eased = nil
		}
		a.mu.Unlock()
	}
}

// Used returns the bytes in use.
func (a *Account) Used() int64 { return a.used.Load() }

// Limit returns the current limit.
func (a *Account) Limit() int64 { return a.limit.Load() }

// Reached returns how often the account has delayed or rejected work.
func (a *Account) Reached() int64 { return a.reached.Load() }

// Ample reports whether at most a quarter of the limit is in use. Only then should idle buffers be kept for reuse.
func (a *Account) Ample() bool { return a.Used() <= a.Limit()/4 }

// Tight reports whether more than half of the limit is in use. Clients that use much of it should then be slowed.
func (a *Account) Tight() bool { return a.Used() > a.Limit()/2 }

// Full reports whether the limit is exceeded.
func (a *Account) Full() bool { return a.Used() > a.Limit() }

// Overdrawn reports whether usage exceeds twice the limit. Data that cannot be rejected can push it that far.
func (a *Account) Overdrawn() bool { return a.Used() > 2*a.Limit() }

// Admit reports whether more work may be accepted. If not, it increments the Reached counter.
func (a *Account) Admit() bool { return a.admitUpTo(a.Limit()) }

func (a *Account) admitUpTo(limit int64) bool {
	if a.Used() <= limit {
		return true
	}
	a.reached.Add(1)
	return false
}

// Grow raises a reservation from *held to n bytes. Call it before allocating them. Like Admit, it returns false if the
// account is full, but the caller's own reservation does not count toward that check.
func (a *Account) Grow(held *int, n int) bool {
	if a.Used()-int64(*held) > a.Limit() {
		a.reached.Add(1)
		return false
	}
	a.Add(n - *held)
	*held = n
	return true
}

// Release releases the reservation that Grow recorded in *held.
func (a *Account) Release(held *int) {
	if *held != 0 {
		a.Add(-*held)
		*held = 0
	}
}

// ShouldWait reports whether the account is tight but not full. A full account rejects the work anyway, so the work
// should fail immediately rather than wait.
func (a *Account) ShouldWait() bool { return a.Tight() && !a.Full() }

// Wait blocks while the account is tight, for at most MaxWait.
func (a *Account) Wait() {
	a.reached.Add(1)
	timeout := time.NewTimer(MaxWait)
	defer timeout.Stop()
	for {
		a.mu.Lock()
		if a.eased == nil {
			a.eased = make(chan struct{})
		}
		eased := a.eased
		a.mu.Unlock()
		if !a.Tight() {
			return
		}
		select {
		case <-eased:
		case <-timeout.C:
			return
		}
	}
}

package access

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Limits on wrong secrets per wrongWindow. Once one is reached, requests from that address (for wrongPerUser, only
// those for that user) are denied without checking their signature until the window ends. Clients that have already
// authenticated are exempt, so one misconfigured client cannot lock out others at the same address.
const (
	wrongPerUser    = 100 // per user and address
	wrongPerAddress = 1000
	wrongWindow     = time.Minute
	maxWindows      = 100_000
)

var errTooManyAttempts = &Denial{unknown: true,
	Text: "too many wrong secrets from this address; correct the secret and try again in a minute"}

// attempts counts failed authentication attempts. The zero value is ready to use.
type attempts struct {
	blockedUntil atomic.Int64 // Unix milliseconds; after this time, checks skip the lock

	mu      sync.Mutex
	windows map[attemptKey]window
}

type attemptKey struct {
	addr netip.Addr
	user string // empty for the total of all users
}

type window struct {
	ends  time.Time
	wrong int
}

func (k attemptKey) limit() int {
	if k.user == "" {
		return wrongPerAddress
	}
	return wrongPerUser
}

// add counts one wrong secret.
func (a *attempts) add(now time.Time, from netip.Addr, user string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.windows == nil || len(a.windows) >= maxWindows {
		a.windows = map[attemptKey]window{}
	}
	for _, k := range []attemptKey{{from, user}, {addr: from}} {
		w := a.windows[k]
		if !now.Before(w.ends) {
			w = window{ends: now.Add(wrongWindow)}
		}
		w.wrong++
		a.windows[k] = w
		if w.wrong >= k.limit() {
			a.blockedUntil.Store(max(a.blockedUntil.Load(), w.ends.UnixMilli()))
		}
	}
}

// blocked reports whether an address has used up its attempts, either for this user or for all users together.
func (a *attempts) blocked(now time.Time, from netip.Addr, user string) bool {
	if now.UnixMilli() > a.blockedUntil.Load() {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, k := range []attemptKey{{from, user}, {addr: from}} {
		if w := a.windows[k]; w.wrong >= k.limit() && now.Before(w.ends) {
			return true
		}
	}
	return false
}

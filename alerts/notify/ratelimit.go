package notify

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	maxRateWait = 2 * time.Second  // a request that would have to wait longer fails instead
	maxPause    = 10 * time.Minute // the longest Retry-After that is honored
	rateMemory  = 2 * time.Minute  // longer than the window of any rate
)

// A rate is a limit of count requests in any period.
type rate struct {
	count  int
	period time.Duration
}

// window is the period with a margin, because requests can arrive closer together than they were sent.
func (r rate) window() time.Duration { return r.period + r.period/20 }

// botLimits is shared by all receivers, because a service limits the bot behind a URL. Several receivers may use the
// same bot, and a receiver is created again when it is edited or tested.
var botLimits rateLimiter

// A rateLimiter tracks recent requests by URL. It is safe for concurrent use.
type rateLimiter struct {
	mu   sync.Mutex
	bots map[string]botUsage
}

type botUsage struct {
	sent        []time.Time // within rateMemory, oldest first; the last ones may be reservations in the near future
	pausedUntil time.Time
}

// acquire reserves one request to url and waits for its turn. It returns an error if that is more than maxRateWait away.
func (l *rateLimiter) acquire(ctx context.Context, url string, rates []rate, now time.Time) error {
	wait, err := l.reserve(url, rates, now)
	if err != nil || wait == 0 {
		return err
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *rateLimiter) reserve(url string, rates []rate, now time.Time) (wait time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forget(now)
	b := l.bots[url]
	wait = max(0, b.pausedUntil.Sub(now))
	if wait > maxRateWait {
		return 0, fmt.Errorf("the service asked for a pause, which ends in %v", wait.Round(time.Second))
	}
	for _, r := range rates {
		if len(b.sent) < r.count {
			continue
		}
		wait = max(wait, b.sent[len(b.sent)-r.count].Add(r.window()).Sub(now))
		if wait > maxRateWait {
			return 0, fmt.Errorf("the rate limit of %d per %v s is reached; the next message can be sent in %v", r.count,
				r.period.Seconds(), wait.Round(time.Second))
		}
	}
	b.sent = append(b.sent, now.Add(wait))
	l.bots[url] = b
	return wait, nil
}

// pause holds back requests to url for d, or for maxPause if that is shorter.
func (l *rateLimiter) pause(url string, now time.Time, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forget(now)
	b := l.bots[url]
	b.pausedUntil = now.Add(min(d, maxPause))
	l.bots[url] = b
}

// forget drops the requests and bots that no longer affect any limit.
func (l *rateLimiter) forget(now time.Time) {
	kept := make(map[string]botUsage, len(l.bots))
	for url, b := range l.bots {
		for len(b.sent) > 0 && now.Sub(b.sent[0]) > rateMemory {
			b.sent = b.sent[1:]
		}
		if len(b.sent) > 0 || b.pausedUntil.After(now) {
			kept[url] = b
		}
	}
	l.bots = kept
}

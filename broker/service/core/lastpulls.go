package core

import (
	"maps"
	"sync"

	"github.com/contrailmq/contrail/broker/state/offset"
)

// LastPull is the newest request for a queue of a consumer group, for the console.
type LastPull struct {
	Client string
	Offset int64
	Millis int64
}

// LastPulls has one for each queue and consumer group. The zero value is ready, and safe for concurrent use.
type LastPulls struct {
	mu  sync.Mutex
	all map[offset.Key]LastPull
}

// Get is false for a queue that the consumer group has not asked for.
func (l *LastPulls) Get(k offset.Key) (LastPull, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.all[k]
	return p, ok
}

// Set allocates nothing for a key that is known.
func (l *LastPulls) Set(k offset.Key, p LastPull) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = map[offset.Key]LastPull{}
	}
	l.all[k] = p
}

// Forget drops the requests of deleted topics or consumer groups. Pulls wait meanwhile, so gone must be quick.
func (l *LastPulls) Forget(gone func(offset.Key) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.all, func(k offset.Key, _ LastPull) bool { return gone(k) })
}

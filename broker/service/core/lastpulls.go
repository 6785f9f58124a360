package core

import (
	"hash/maphash"
	"maps"
	"sync"

	"github.com/contrailmq/contrail/broker/state/offset"
)

// LastPull is the newest request for a queue of a consumer group, for the console.
type LastPull struct {
	Client string
	Offset int64
	Millis int64
	// Next is the offset after the messages that the request returned, or 0 if it has returned none.
	Next int64
	// Blocked is the reason why the request returned nothing: a value of inspect.GroupQueue.Blocked, or empty.
	Blocked string
}

// LastPulls has one for each queue and consumer group. The zero value is ready, and safe for concurrent use.
type LastPulls [64]pullStripe

// pullStripe has a lock of its own, because every pull and pop takes one.
type pullStripe struct {
	mu  sync.Mutex
	all map[offset.Key]LastPull
}

var stripeSeed = maphash.MakeSeed()

func (l *LastPulls) stripe(k offset.Key) *pullStripe {
	return &l[(maphash.String(stripeSeed, k.Group)+uint64(k.QueueID))%uint64(len(l))]
}

// Get is false for a queue that the consumer group has not asked for.
func (l *LastPulls) Get(k offset.Key) (LastPull, bool) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.all[k]
	return p, ok
}

// Set allocates nothing for a key that is known.
func (l *LastPulls) Set(k offset.Key, p LastPull) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[offset.Key]LastPull{}
	}
	s.all[k] = p
}

// Finish records the outcome of the latest request for a queue, if there is one.
func (l *LastPulls) Finish(k offset.Key, next int64, blocked string) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p, ok := s.all[k]; ok {
		p.Next, p.Blocked = next, blocked
		s.all[k] = p
	}
}

// Forget drops the requests of deleted topics or consumer groups. Pulls wait meanwhile, so gone must be quick.
func (l *LastPulls) Forget(gone func(offset.Key) bool) {
	for i := range l {
		s := &l[i]
		s.mu.Lock()
		maps.DeleteFunc(s.all, func(k offset.Key, _ LastPull) bool { return gone(k) })
		s.mu.Unlock()
	}
}

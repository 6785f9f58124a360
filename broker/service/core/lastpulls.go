package core

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/state/offset"
)

// LastPull describes a consumer group's latest pull or pop of a queue. The console shows it.
type LastPull struct {
	Client string
	Offset int64
	Millis int64
	// Next is the offset at which the group continues after this request. It is 0 if the request has not finished or
	// no such offset was recorded, as for a pop.
	Next int64
	// Blocked is the reason why the request returned nothing: a value of inspect.GroupQueue.Blocked, or empty.
	Blocked string
	// Filter is the filter of the request. After a second request, it is nil unless all of them have selected the same tags.
	Filter *Filter
	Term   uint64 // the raft term in which the request arrived; set by RecordPull
	// LatestFilter is the filter of the latest request alone; set by RecordPull.
	LatestFilter *Filter
	// tagsChangedAt is when a request last did not select the same tags as the one before it, in Unix ms.
	tagsChangedAt int64
}

// HasSteadyTags reports whether the requests have selected the same tags for so long that any other consumer would have shown itself.
func (p *LastPull) HasSteadyTags() bool { return p.Millis-p.tagsChangedAt >= ReadingFor.Milliseconds() }

// LastPulls holds a LastPull for each consumer group and queue. It is safe for concurrent use, and
// the zero value is ready to use.
type LastPulls [64]pullStripe

// pullStripe is one stripe of LastPulls. Striping reduces lock contention, since every pull and pop
// updates an entry.
type pullStripe struct {
	mu  sync.Mutex
	all map[offset.Key]*LastPull
}

var stripeSeed = maphash.MakeSeed()

func (l *LastPulls) stripe(k offset.Key) *pullStripe {
	return &l[(maphash.String(stripeSeed, k.Group)+uint64(k.QueueID))%uint64(len(l))]
}

// Get returns the latest request for k, or false if there has been none.
func (l *LastPulls) Get(k offset.Key) (LastPull, bool) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.all[k]; p != nil {
		return *p, true
	}
	return LastPull{}, false
}

// ReadingFor is how long after a pull or pop a group counts as reading the queue. It is twice the longest long poll of
// the official clients.
const ReadingFor = time.Minute

// RecordPull records p as the latest request for k. It does not allocate if k has had one before.
func (s *Store) RecordPull(k offset.Key, p LastPull) {
	p.Term, p.LatestFilter = s.Shard.Term(), p.Filter
	previous := s.LastPulls.swap(k, p)
	if startsReading := p.Millis-previous.Millis >= ReadingFor.Milliseconds(); startsReading {
		s.Changes.Groups.Add(k.Group)
	}
}

func (l *LastPulls) swap(k offset.Key, p LastPull) (previous LastPull) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[offset.Key]*LastPull{}
	}
	last := s.all[k]
	if last == nil {
		last = new(LastPull)
		s.all[k] = last
	} else {
		p.follow(last)
	}
	previous, *last = *last, p
	return previous
}

// follow carries over what the earlier requests for a queue have shown about the group's filter.
func (p *LastPull) follow(last *LastPull) {
	p.tagsChangedAt = last.tagsChangedAt
	if !p.LatestFilter.SameTags(last.LatestFilter) {
		p.Filter, p.tagsChangedAt = nil, p.Millis
	} else if last.Filter == nil {
		p.Filter = nil
	}
}

// Finish records the outcome of the latest request for a queue, if there is one.
func (l *LastPulls) Finish(k offset.Key, next int64, blocked string) {
	s := l.stripe(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.all[k]; p != nil {
		p.Next, p.Blocked = next, blocked
	}
}

// InTopic returns the time of each group's latest request for any queue of a topic, in Unix ms.
func (l *LastPulls) InTopic(topic string) map[string]int64 {
	byGroup := map[string]int64{}
	for i := range l {
		s := &l[i]
		s.mu.Lock()
		for k, p := range s.all {
			if k.Topic == topic {
				byGroup[k.Group] = max(byGroup[k.Group], p.Millis)
			}
		}
		s.mu.Unlock()
	}
	return byGroup
}

// Forget deletes the entries for which gone returns true. gone is called with a lock held that
// pulls need, so it must be fast.
func (l *LastPulls) Forget(gone func(offset.Key) bool) {
	for i := range l {
		s := &l[i]
		s.mu.Lock()
		maps.DeleteFunc(s.all, func(k offset.Key, _ *LastPull) bool { return gone(k) })
		s.mu.Unlock()
	}
}

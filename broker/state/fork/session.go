package fork

import "sync"

// maxEntries limits each map of a Session. A full one is cleared, which moves its consumer back once.
const maxEntries = 100_000

// A Key identifies a group's position in a queue.
type Key struct {
	Broker, Group, Topic string
	QueueID              int32
}

func (k Key) queue() Key {
	k.Group = ""
	return k
}

// Doubt describes a group in a queue whose offsets may have been reused.
type Doubt struct {
	Start     int64 // the result of Point.Offset
	Committed int64 // the group's offset; -1 if it has none, or if each consumer keeps its own
	Seeks     bool  // the application can choose its offsets, unlike a push consumer
	Known     bool  // the consumer keeps its own offsets, and was seen with one from this log; see Known
}

// Resume returns the offset at which a consumer continues if its own cannot be accounted for.
func (d Doubt) Resume() int64 {
	if d.Committed >= 0 && !d.Seeks { // a push consumer also drops the earlier messages that it has buffered
		return d.Committed
	}
	return max(d.Start, d.Committed)
}

// A Session records the offsets that this log has given to one connection. The zero value is ready to use.
type Session struct {
	mu      sync.Mutex
	cursors map[Key]cursor
	told    map[answer]struct{}
}

// An answer is an offset that a query has returned.
type answer struct {
	Key
	offset int64
}

type cursor struct {
	valid      bool  // a pull has been accepted since the consumer was last moved
	from, next int64 // the offset of that pull, and the one after its messages
	// A consumer that was moved back may repeat its old commit until it has finished a message. While moved is set, the first
	// commit, which last holds, is therefore ignored until another follows. last is -1 before it.
	moved bool
	last  int64
}

func (s *Session) set(k Key, c cursor) {
	if s.cursors == nil || len(s.cursors) >= maxEntries {
		s.cursors = map[Key]cursor{}
	}
	s.cursors[k] = c
}

// Tell records that a query has returned an offset of k's queue.
func (s *Session) Tell(k Key, offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.told == nil || len(s.told) >= maxEntries {
		s.told = map[answer]struct{}{}
	}
	s.told[answer{k.queue(), offset}] = struct{}{}
}

func (s *Session) accounts(k Key, offset int64, d Doubt) bool {
	_, told := s.told[answer{k.queue(), offset}]
	return told || offset <= max(d.Start, d.Committed)
}

// Pull reports whether a pull at an offset may be served. If not, the consumer must be moved to Doubt.Resume. doubt is called only
// if the pull does not continue the previous one, and returns false if the queue's offsets are not in doubt.
func (s *Session) Pull(k Key, offset int64, doubt func() (Doubt, bool)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.cursors[k]
	if !c.valid || offset != c.from && offset != c.next {
		if d, ok := doubt(); ok && !s.accounts(k, offset, d) && !d.Known && !(c.valid && d.Seeks) {
			s.set(k, cursor{moved: true, last: -1})
			return false
		}
		c.next = offset
	}
	c.valid, c.from = true, offset
	s.set(k, c)
	return true
}

// Delivered records that the last accepted pull has read up to next.
func (s *Session) Delivered(k Key, next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.cursors[k]; c.valid {
		c.next = next
		s.cursors[k] = c
	}
}

// Commit reports whether an offset may be committed. doubt is as for Pull.
func (s *Session) Commit(k Key, offset int64, doubt func() (Doubt, bool)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.cursors[k]
	if c.moved {
		c.moved, c.last = !c.valid || c.last < 0 || offset == c.last, offset
		s.cursors[k] = c
	}
	if c.valid && !c.moved && offset <= c.next {
		return true
	}
	d, ok := doubt()
	return !ok || s.accounts(k, offset, d) || c.valid && !c.moved && d.Seeks
}

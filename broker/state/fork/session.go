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

	// A consumer whose offset was rejected may commit it again, even after this log has delivered that far. While suspect is set,
	// its commits count only if the Doubt accounts for them. last is its latest commit, or -1.
	suspect bool
	last    int64
	// buffered is the rejected offset of a consumer that keeps its buffered messages when it is moved, and otherwise 0. As it
	// finishes those of the other log, its commits rise up to this offset.
	buffered int64
}

// recovered reports whether a commit shows that a suspect consumer has started on the messages of this log.
func (c *cursor) recovered(offset int64) bool {
	return c.valid && c.last >= 0 && (offset < c.last || offset > max(c.last, c.buffered))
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
	return told || offset <= d.safe()
}

// pull reports whether a pull at an offset may be served. If not, the consumer must be moved back. doubt is called only
// if the pull does not continue the previous one, and returns false if the queue's offsets are not in doubt.
func (s *Session) pull(k Key, offset int64, doubt func() (Doubt, bool)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.cursors[k]
	if !c.valid || offset != c.from && offset != c.next {
		if d, ok := doubt(); ok && !s.accounts(k, offset, d) && !d.Known && !(c.valid && d.Seeks) {
			moved := cursor{suspect: true, last: -1}
			if d.Seeks {
				moved.buffered = max(offset, c.buffered)
			}
			s.set(k, moved)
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

// commit reports whether an offset may be committed. doubt is as for pull.
func (s *Session) commit(k Key, offset int64, doubt func() (Doubt, bool)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.cursors[k]
	if c.suspect {
		if c.recovered(offset) {
			c.suspect, c.buffered = false, 0
		}
		c.last = offset
		s.cursors[k] = c
	}
	trusted := c.valid && !c.suspect
	if trusted && offset <= c.next {
		return true
	}
	if d, ok := doubt(); !ok || s.accounts(k, offset, d) || trusted && d.Seeks {
		return true
	}
	if !c.valid {
		c.suspect, c.last = true, offset
		s.set(k, c)
	}
	return false
}

package seglog

import "sync"

// maxCachedTables is the number of sealed segments whose entry offsets stay in memory. The offsets take 4 bytes per
// entry, so without a limit they would grow with the log. The rest of a table is small and is never evicted; it is all
// that a read by position needs.
const maxCachedTables = 16

// tableCache lists the sealed segments whose offsets are in memory and can be read again from disk, oldest first.
type tableCache struct {
	mu       sync.Mutex
	segments []*segment
}

// add adds s, and evicts the offsets of the oldest segment if the cache is full. The caller must not hold any segment's
// lock.
func (c *tableCache) add(s *segment) {
	c.mu.Lock()
	c.segments = append(c.segments, s)
	if len(c.segments) <= maxCachedTables {
		c.mu.Unlock()
		return
	}
	old := c.segments[0]
	c.segments = c.segments[1:]
	c.mu.Unlock()
	old.mu.Lock()
	defer old.mu.Unlock()
	if old.mu.saved {
		old.mu.table.offsets, old.mu.evicted = nil, true
	}
}

// load ensures that a segment's table is in memory. Its offsets may still be evicted.
func (l *Log) load(s *segment) error {
	s.mu.RLock()
	loaded := s.mu.loaded
	s.mu.RUnlock()
	if loaded {
		return nil
	}
	return l.withOffsets(s, func(*table) {})
}

// withOffsets calls f with a segment's complete table, while holding the segment's lock.
func (l *Log) withOffsets(s *segment, f func(*table)) error {
	s.mu.RLock()
	if s.mu.loaded && !s.mu.evicted {
		defer s.mu.RUnlock()
		f(&s.mu.table)
		return nil
	}
	s.mu.RUnlock()
	s.mu.Lock()
	read, err := l.loadLocked(s)
	if err == nil {
		f(&s.mu.table)
	}
	s.mu.Unlock()
	if read {
		l.cached.add(s)
	}
	return l.compactedOr(s, err)
}

// loadLocked brings a segment's whole table into memory, and reports whether it read the table's file. A table that has
// to be rebuilt from the segment is never evicted. The caller must hold s.mu.
func (l *Log) loadLocked(s *segment) (read bool, err error) {
	if s.mu.loaded && !s.mu.evicted {
		return false, nil
	}
	t, err := l.readTable(s)
	read = err == nil
	if !read {
		if t, err = l.scanSealed(s); err != nil {
			return false, err
		}
	}
	s.mu.table, s.mu.loaded, s.mu.evicted, s.mu.saved = t, true, false, read
	return read, nil
}

// pin keeps the whole table of a segment in memory, because it is about to become the active one again.
func (l *Log) pin(s *segment) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := l.loadLocked(s)
	s.mu.saved = false
	return err
}

// offsetOfEntry returns the file offset of an entry of s.
func (l *Log) offsetOfEntry(s *segment, index uint64) (at int64, err error) {
	err = l.withOffsets(s, func(t *table) { at = int64(t.offsets[index-s.firstIndex]) })
	return at, err
}

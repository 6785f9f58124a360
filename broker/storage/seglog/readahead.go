package seglog

import "github.com/contrailmq/contrail/broker/storage/vfs"

// The kernel must not read ahead in the active segment, because it would run past the last record; see vfs.StopReadAhead.
// The log does that itself instead, for those who read it entry by entry, such as a leader whose follower catches up.

const readAheadBytes = 256 << 10

// startGrowing is called when s becomes the active segment. Only the writer goroutine may call it.
func (s *segment) startGrowing() {
	vfs.StopReadAhead(s.file(), int64(s.mu.end))
	s.growing.Store(true)
}

// stopGrowing is called when s is sealed.
func (s *segment) stopGrowing() {
	s.growing.Store(false)
	vfs.ResumeReadAhead(s.file())
}

// readAhead starts to load the records after the file offset at, once for each readAheadBytes that a reader advances.
func (s *segment) readAhead(at int64) {
	if !s.growing.Load() {
		return
	}
	s.mu.RLock()
	end := int64(s.mu.end)
	s.mu.RUnlock()
	to := (at/readAheadBytes + 1) * readAheadBytes
	if to <= end && s.readAheadTo.Swap(to) != to { // a reader that is closer to the end finds most of it in the cache
		vfs.Prefetch(s.file(), at, to)
	}
}

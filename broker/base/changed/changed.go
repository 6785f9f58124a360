// Package changed collects the names of the things that have changed, so that whoever keeps data derived from them can
// update it without examining the others.
package changed

import "sync"

// maxNames limits the memory of a Set. Beyond it, everything counts as changed.
const maxNames = 100_000

// A Set holds the names that were added since the last Take. Writers add a name after they have made the change, and
// one reader takes the names before it reads the state.
//
// In the zero value everything counts as changed, so a Set without a reader stores nothing. A Set is safe for
// concurrent use.
type Set struct {
	mu    sync.Mutex
	names map[string]struct{} // nil if everything has changed
}

// Add records that the named thing has changed.
func (s *Set) Add(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) >= maxNames {
		s.names = nil
	}
	if s.names != nil {
		s.names[name] = struct{}{}
	}
}

// AddAll records that anything may have changed.
func (s *Set) AddAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names = nil
}

// Take empties the set and returns its names. If all is true, anything may have changed, and names is nil.
func (s *Set) Take() (names map[string]struct{}, all bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names, s.names = s.names, map[string]struct{}{}
	return names, names == nil
}

package timer

import "sort"

// BlockEntries is the number of entries in a block, the unit in which sealed runs are read.
const BlockEntries = 256

// Run is the sorted list of entries in one sealed segment. It is immutable and safe for concurrent use.
type Run interface {
	Len() int
	// Fences returns the cursor of the first entry in each block. Last returns the cursor of the
	// run's last entry.
	Fences() []Cursor
	Last() Cursor
	// Read appends the entries of a block to dst.
	Read(dst []Entry, block int) ([]Entry, error)
}

// source is a sorted run, in memory or sealed, together with a read position.
type source struct {
	mem  []Entry // the entries, if they are in memory
	run  Run     // the entries, if they are sealed
	next int     // all entries before this index are fired, canceled or void

	head    Entry // cached entry at index headAt of a sealed run
	headAt  int   // -1 if head is not set
	block   []Entry
	blockAt int // index of the cached block
}

func sealedSource(r Run) *source { return &source{run: r, headAt: -1, blockAt: -1} }

func (s *source) len() int {
	if s.run != nil {
		return s.run.Len()
	}
	return len(s.mem)
}

// at returns entry i of s, reading it from disk if necessary.
func (t *Table) at(s *source, i int) (Entry, error) {
	if s.run == nil {
		return s.mem[i], nil
	}
	if i == s.headAt {
		return s.head, nil
	}
	if err := t.load(s, i/BlockEntries); err != nil {
		return Entry{}, err
	}
	return s.block[i%BlockEntries], nil
}

// load reads a block of a sealed run into s.block. After maxCachedBlocks loads, it drops all cached blocks.
func (t *Table) load(s *source, block int) error {
	if s.blockAt == block {
		return nil
	}
	t.blocks++
	if t.blocks > maxCachedBlocks {
		t.dropCachedBlocks()
	}
	b, err := s.run.Read(s.block[:0], block)
	if err != nil {
		s.block, s.blockAt = nil, -1
		return err
	}
	s.block, s.blockAt = b, block
	return nil
}

func (t *Table) dropCachedBlocks() {
	for _, g := range t.segments {
		for _, s := range g.sources() {
			s.block, s.blockAt = nil, -1
		}
	}
	t.blocks = 1
}

// after returns the index of the first entry of s that sorts after c.
func (t *Table) after(s *source, c Cursor) (int, error) {
	if s.run == nil {
		return search(s.mem, c), nil
	}
	fences := s.run.Fences()
	block := sort.Search(len(fences), func(i int) bool { return c.Before(fences[i]) }) - 1
	if block < 0 {
		return 0, nil
	}
	if !c.Before(s.run.Last()) {
		return s.run.Len(), nil
	}
	if err := t.load(s, block); err != nil {
		return 0, err
	}
	return block*BlockEntries + search(s.block, c), nil
}

// search returns the index of the first entry in sorted that sorts after c.
func search(sorted []Entry, c Cursor) int {
	return sort.Search(len(sorted), func(i int) bool { return c.Before(sorted[i].Cursor()) })
}

// firstPending advances s to its first pending entry and returns it. ok is false if there is none.
func (t *Table) firstPending(s *source) (e Entry, ok bool, err error) {
	for n := s.len(); s.next < n; s.next++ {
		e, err = t.at(s, s.next)
		if err != nil {
			return e, false, err
		}
		if !t.cursor.Before(e.Cursor()) {
			if err := t.seek(s); err != nil {
				return e, false, err
			}
			s.next-- // compensate for the loop's increment
			continue
		}
		if !t.skippedLocked(e.Cursor()) {
			s.head, s.headAt = e, s.next
			return e, true, nil
		}
	}
	return e, false, nil
}

func (t *Table) seek(s *source) (err error) {
	s.next, err = t.after(s, t.cursor)
	return err
}

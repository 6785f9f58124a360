package timer

import (
	"math"
	"slices"
)

// mergeItem is one source's current entry in a merge: e is entry i of s.
type mergeItem struct {
	e Entry
	s *source
	i int
}

// Next returns the due time of the first pending entry, in Unix milliseconds. ok is false if
// nothing is pending.
func (t *Table) Next() (due int64, ok bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.nextValid {
		return t.next, t.next != 0, nil
	}
	next := int64(math.MaxInt64)
	for _, g := range t.segments {
		for _, s := range g.sources() {
			e, ok, err := t.firstPending(s)
			if err != nil {
				return 0, false, err
			}
			if ok {
				next = min(next, e.Due)
			}
		}
	}
	if next == math.MaxInt64 {
		next = 0
	}
	t.next, t.nextValid = next, true
	return next, next != 0, nil
}

// Due appends to dst, in order, up to limit pending entries that are due at or before upTo (Unix
// milliseconds). to is the cursor after firing them; it also covers canceled entries among and
// after them. Even if nothing is due, to may be past the current cursor, so that an empty fire can
// free canceled entries.
func (t *Table) Due(dst []Entry, upTo int64, limit int) (due []Entry, to Cursor, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := len(dst)
	dst, complete, err := t.mergeLocked(dst, t.segments, upTo, limit)
	to = t.cursor
	if err != nil {
		return dst[:before], to, err
	}
	if n := len(dst); n > before {
		to = dst[n-1].Cursor()
	}
	if c, ok := t.canceled.floor(Cursor{upTo, math.MaxInt64}); ok && complete && to.Before(c) {
		to = c
	}
	return dst, to, nil
}

// HasPending reports whether segment seq has pending entries, in which case retention must not delete it.
func (t *Table) HasPending(seq uint64) (bool, error) {
	pending, err := t.OldestPending(nil, seq, 1)
	return len(pending) > 0, err
}

// OldestPending appends up to limit pending entries of segment seq to dst, in due order.
func (t *Table) OldestPending(dst []Entry, seq uint64, limit int) ([]Entry, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, g := range t.segments {
		if g.seq == seq {
			dst, _, err := t.mergeLocked(dst, t.segments[i:i+1], math.MaxInt64, limit)
			return dst, err
		}
	}
	return dst, nil
}

// CountPending returns the number of pending entries in segment seq, which spans the log positions [from, to).
func (t *Table) CountPending(seq uint64, from, to int64) (pending int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range t.segments {
		if g.seq != seq {
			continue
		}
		for _, s := range g.sources() {
			n, err := t.after(s, t.cursor)
			if err != nil {
				return 0, err
			}
			void, err := t.countVoidLocked(s, n, from)
			if err != nil {
				return 0, err
			}
			pending += s.len() - n - void
		}
		t.canceled.each(func(c Cursor) {
			if c.Pos >= from && c.Pos < to {
				pending--
			}
		})
	}
	return pending, nil
}

// countVoidLocked counts the void entries of s, starting at index n. from is the first log position
// of its segment.
func (t *Table) countVoidLocked(s *source, n int, from int64) (void int, err error) {
	voids := t.voidsLocked()
	if !voids.mayExistFrom(from) {
		return 0, nil
	}
	for ; n < s.len(); n++ {
		e, err := t.at(s, n)
		if err != nil {
			return 0, err
		}
		if voids.has(e) {
			void++
		}
	}
	return void, nil
}

// mergeLocked appends to dst, in order, up to limit pending entries of segments that are due at or
// before upTo. complete reports whether it found all such entries.
func (t *Table) mergeLocked(dst []Entry, segments []*segment, upTo int64, limit int) (_ []Entry, complete bool,
	err error) {
	h := t.heap[:0]
	defer func() { clear(h); t.heap = h[:0] }()
	for _, g := range segments {
		for _, s := range g.sources() {
			e, ok, err := t.firstPending(s)
			if err != nil {
				return dst, false, err
			}
			if ok && e.Due <= upTo {
				h = append(h, mergeItem{e, s, s.next})
			}
		}
	}
	for i := len(h)/2 - 1; i >= 0; i-- {
		siftDown(h, i)
	}
	for n := 0; len(h) > 0 && n < limit; n++ {
		dst = append(dst, h[0].e)
		ok, err := t.advance(&h[0])
		if err != nil {
			return dst, false, err
		}
		if !ok || h[0].e.Due > upTo {
			h[0] = h[len(h)-1]
			h = h[:len(h)-1]
		}
		siftDown(h, 0)
	}
	return dst, len(h) == 0, nil
}

// advance moves m to the next entry of its source that is neither canceled nor void. It leaves
// source.next unchanged, because the merged entries may never be fired.
func (t *Table) advance(m *mergeItem) (ok bool, err error) {
	for m.i++; m.i < m.s.len(); m.i++ {
		m.e, err = t.at(m.s, m.i)
		if err != nil {
			return false, err
		}
		if !t.skippedLocked(m.e.Cursor()) {
			return true, nil
		}
	}
	return false, nil
}

// siftDown restores the heap order below index i.
func siftDown(h []mergeItem, i int) {
	for {
		least := i
		for _, child := range [...]int{2*i + 1, 2*i + 2} {
			if child < len(h) && h[child].e.Cursor().Before(h[least].e.Cursor()) {
				least = child
			}
		}
		if least == i {
			return
		}
		h[i], h[least] = h[least], h[i]
		i = least
	}
}

// Find returns the pending and the canceled entries with the given due time (Unix milliseconds) and
// key hash, in order. Hashes can collide, so the caller must check the entries against their
// messages. Find reads all entries with that due time. It may be called from any goroutine and may
// miss concurrent changes.
func (t *Table) Find(due int64, key uint64) (pending, canceled []Entry, err error) {
	var found []Entry
	from := Cursor{due, math.MinInt64}
	t.mu.Lock()
	var sealed []*segment
	var runs []Run // runs of the sealed segments, read without the lock
	for _, g := range t.segments {
		if g.open == nil {
			sealed, runs = append(sealed, g), append(runs, g.sealed[0].run)
			continue
		}
		for _, s := range g.open.pieces {
			found, _ = appendMatches(found, s.mem[search(s.mem, from):], due, key)
		}
	}
	t.mu.Unlock()
	for i, g := range sealed {
		found, err = findIn(found, runs[i], due, key)
		if err != nil && t.has(g) {
			return nil, nil, err
		}
	}
	slices.SortFunc(found, func(a, b Entry) int { return a.Cursor().Compare(b.Cursor()) })
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range found {
		switch {
		case !t.cursor.Before(e.Cursor()) || t.voidsLocked().has(e):
		case t.canceled.has(e.Cursor()):
			canceled = append(canceled, e)
		default:
			pending = append(pending, e)
		}
	}
	return pending, canceled, nil
}

// appendMatches appends the entries of sorted that have the given due time and key. done reports
// whether it reached a later due time.
func appendMatches(dst, sorted []Entry, due int64, key uint64) (_ []Entry, done bool) {
	for _, e := range sorted {
		if e.Due > due {
			return dst, true
		}
		if e.Due == due && e.Key == key {
			dst = append(dst, e)
		}
	}
	return dst, false
}

func findIn(dst []Entry, r Run, due int64, key uint64) ([]Entry, error) {
	fences := r.Fences()
	block, _ := slices.BinarySearchFunc(fences, Cursor{due, math.MinInt64}, Cursor.Compare)
	var entries []Entry
	for block = max(block-1, 0); block < len(fences) && fences[block].Due <= due; block++ {
		var err error
		entries, err = r.Read(entries[:0], block)
		if err != nil {
			return dst, err
		}
		dst, _ = appendMatches(dst, entries, due, key)
	}
	return dst, nil
}

// has reports whether g is still in the table.
func (t *Table) has(g *segment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.segments, g)
}

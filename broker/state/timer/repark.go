package timer

import (
	"cmp"
	"fmt"
	"slices"
)

// Reparked returns the log position before which all entries are void. Those that were pending have
// been parked again later in the log.
func (t *Table) Reparked() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reparked
}

// Repark voids all entries before log position to. The same raft entry then parks the n messages
// that were pending in [from, to) again. Repark returns ErrInconsistent unless the range is non-empty and
// starts where the previous one ended.
func (t *Table) Repark(from, to, n int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if from != t.reparked || from >= to {
		return fmt.Errorf("%w: repark from position %d to %d, but the previous repark ended at %d",
			ErrInconsistent, from, to, t.reparked)
	}
	t.reparked, t.nextValid = to, false
	t.canceled.dropBefore(to)
	t.counts.Reparked += n
	return nil
}

// skippedLocked reports whether the entry at c is canceled or void.
func (t *Table) skippedLocked(c Cursor) bool {
	return c.Pos < t.reparked || t.canceled.has(c) || t.rewinds.passed(c)
}

// Pending reports whether an entry at c would still fire. It does not check that such an entry exists.
func (t *Table) Pending(c Cursor) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pendingLocked(c)
}

func (t *Table) pendingLocked(c Cursor) bool { return t.cursor.Before(c) && !t.skippedLocked(c) }

// Oldest returns up to limit pending entries with the lowest log positions in the segments up to
// and including seq, sorted by position. It reads sealed runs without holding the lock. It may be
// called from any goroutine and may miss concurrent changes.
func (t *Table) Oldest(seq uint64, limit int) ([]Entry, error) {
	o := oldest{limit: limit}
	t.mu.Lock()
	var sealed []*segment
	var runs []Run
	cursor := t.cursor
	for _, g := range t.segments {
		if g.seq > seq {
			break
		}
		if g.open == nil {
			sealed, runs = append(sealed, g), append(runs, g.sealed[0].run)
			continue
		}
		for _, s := range g.open.pieces {
			o.add(t, s.mem)
		}
	}
	t.mu.Unlock()
	for i, g := range sealed {
		if err := t.oldestIn(&o, runs[i], cursor); err != nil && t.has(g) {
			return nil, err
		}
	}
	return o.byPosition(), nil
}

// oldestIn adds the pending entries of r to o, skipping the blocks that cursor has passed.
func (t *Table) oldestIn(o *oldest, r Run, cursor Cursor) (err error) {
	fences := r.Fences()
	var entries []Entry
	for block := range fences {
		if block+1 < len(fences) && !cursor.Before(fences[block+1]) {
			continue
		}
		entries, err = r.Read(entries[:0], block)
		if err != nil {
			return err
		}
		t.mu.Lock()
		o.add(t, entries)
		t.mu.Unlock()
	}
	return nil
}

// oldest collects the limit entries with the lowest log positions. Whenever it holds twice that
// many, it discards the later half.
type oldest struct {
	limit   int
	entries []Entry
	cutoff  int64 // entries after this position cannot qualify; 0 if not yet known
}

func (o *oldest) add(t *Table, entries []Entry) {
	for _, e := range entries {
		if o.cutoff != 0 && e.Pos > o.cutoff || !t.pendingLocked(e.Cursor()) {
			continue
		}
		if len(o.entries) == 2*o.limit {
			o.entries = o.byPosition()
			o.cutoff = o.entries[o.limit-1].Pos
		}
		o.entries = append(o.entries, e)
	}
}

func (o *oldest) byPosition() []Entry {
	slices.SortFunc(o.entries, func(a, b Entry) int { return cmp.Compare(a.Pos, b.Pos) })
	return o.entries[:min(len(o.entries), o.limit)]
}

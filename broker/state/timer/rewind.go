package timer

import (
	"fmt"
	"slices"
)

// MaxRewinds is the maximum number of outstanding rewinds. A rewind is outstanding until the cursor is back at the
// point from which it was rewound.
const MaxRewinds = 256

// rewind records where the cursor was before it was moved back. The entries that it had passed stay fired.
type rewind struct {
	through Cursor // the cursor before the rewind
	pos     int64  // log position of the rewind; later entries are not affected
}

// rewinds is never modified in place, so a copy of the slice may be read without the table's lock.
type rewinds []rewind

// passed reports whether the entry at c was fired or canceled before one of the rewinds.
func (all rewinds) passed(c Cursor) bool {
	return slices.ContainsFunc(all, func(r rewind) bool { return c.Pos < r.pos && !r.through.Before(c) })
}

// after returns the rewinds that are still outstanding when the cursor is at c: those that started from a later point.
func (all rewinds) after(c Cursor) (left rewinds) {
	for _, r := range all {
		if c.Before(r.through) {
			left = append(left, r)
		}
	}
	return left
}

// HighWaterMark returns the latest due time that the cursor has reached, even if it was moved back since.
func (t *Table) HighWaterMark() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	due := t.cursor.Due
	for _, r := range t.rewinds {
		due = max(due, r.through.Due)
	}
	return due
}

// CanRewind returns the error that Rewind would return.
func (t *Table) CanRewind(from, to Cursor) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.canRewindLocked(from, to)
}

func (t *Table) canRewindLocked(from, to Cursor) error {
	switch {
	case from != t.cursor:
		return fmt.Errorf("%w: rewind starts at (%v), but the cursor is at (%v)", ErrInconsistent, from, t.cursor)
	case !to.Before(from):
		return fmt.Errorf("%w: rewind from (%v) to (%v) does not move backward", ErrInconsistent, from, to)
	case len(t.rewinds) >= MaxRewinds:
		return fmt.Errorf("%w: the limit of %d rewinds has been reached", ErrInconsistent, MaxRewinds)
	}
	return nil
}

// Rewind moves the cursor back after a clock that was ahead has been corrected, so that new messages can be due before
// the old cursor. pos is the log position of the command. Entries that the old cursor had passed do not fire a second
// time.
func (t *Table) Rewind(from, to Cursor, pos int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.canRewindLocked(from, to); err != nil {
		return err
	}
	t.rewinds, t.cursor = append(slices.Clone(t.rewinds), rewind{from, pos}), to
	return nil
}

// voids identifies the entries that must not fire although they may be after the cursor: those before the repark
// position, and those that the cursor had passed before a rewind.
type voids struct {
	reparked int64
	rewinds  rewinds
}

func (t *Table) voidsLocked() voids { return voids{t.reparked, t.rewinds} }

func (v voids) has(e Entry) bool { return e.Pos < v.reparked || v.rewinds.passed(e.Cursor()) }

// mayExistFrom reports whether any entry at or after position pos may be void.
func (v voids) mayExistFrom(pos int64) bool {
	return v.reparked > pos || len(v.rewinds) > 0 && v.rewinds[len(v.rewinds)-1].pos > pos
}

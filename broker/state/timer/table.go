package timer

import (
	"errors"
	"fmt"
	"sync"
)

// Memory limits.
const (
	MaxCanceled     = 1 << 20 // canceled entries that the cursor has not yet passed
	maxCachedBlocks = 1024    // cached blocks of sealed runs, 8 KiB each
)

// Errors returned by Cancel. A reparked entry counts as canceled, although its message may be
// pending at a new position.
var (
	ErrTooLate  = errors.New("timer: the message is already past its due time")
	ErrCanceled = errors.New("timer: the message is already canceled")
	ErrFull     = errors.New("timer: too many canceled messages are waiting for their due time")
)

// ErrInconsistent indicates that the log is inconsistent with the table: a parked message would never fire; a fire,
// repark or rewind does not start where the previous one ended or moves in the wrong direction; or there are too many
// rewinds.
var ErrInconsistent = errors.New("timer: the log is inconsistent with the timer state")

// Counts holds totals since the broker group was created. A reparked message is counted in
// Scheduled again.
type Counts struct {
	Scheduled, Fired, Cancelled, Reparked int64
}

// Pending returns the number of parked messages that have yet to fire.
func (c Counts) Pending() int64 { return c.Scheduled - c.Fired - c.Cancelled - c.Reparked }

// Table holds the timer state of a broker group.
//
// Park adds an entry when a parked message is applied. The leader calls Next to learn when to wake
// up, and then Due to get the due entries and the new cursor. It proposes copies of the messages
// together with a command that holds the old and new cursors, which Fire applies. The table does
// not change between Due and Fire, so a leader that steps down has nothing to undo.
//
// Cancel adds an entry to the canceled set, where it stays until the cursor passes it. Repark voids
// all entries before a log position, so that retention can delete their segments.
type Table struct {
	mu        sync.Mutex
	cursor    Cursor
	reparked  int64   // entries before this log position are void
	rewinds   rewinds // oldest first
	canceled  set     // excludes void entries and those at or before the cursor
	counts    Counts
	segments  []*segment  // oldest first
	blocks    int         // blocks loaded since the cache was last cleared
	next      int64       // cached due time of the first pending entry, or 0 if there is none
	nextValid bool        // whether next is up to date
	heap      []mergeItem // scratch space for mergeLocked
}

// segment holds the entries of one log segment, either in memory or as a sealed run.
type segment struct {
	seq    uint64
	open   *OpenRun
	sealed []*source // exactly one element if open is nil
}

func (g *segment) sources() []*source {
	if g.open != nil {
		return g.open.pieces
	}
	return g.sealed
}

// New returns an empty table.
func New() *Table { return &Table{} }

// Cursor returns the point in the firing order up to which all entries have been fired or skipped.
func (t *Table) Cursor() Cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cursor
}

// Counts returns the applied totals.
func (t *Table) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts
}

// Park adds the entry of a message stored in segment seq. It returns ErrInconsistent if the entry is not
// after the cursor, because it would never fire.
func (t *Table) Park(seq uint64, e Entry) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.cursor.Before(e.Cursor()) || e.Due < 1 {
		return fmt.Errorf("%w: parked message (%v) is not after the cursor (%v)", ErrInconsistent, e.Cursor(), t.cursor)
	}
	g := t.lastLocked()
	if g == nil || g.seq < seq {
		g = &segment{seq: seq, open: &OpenRun{}}
		t.segments = append(t.segments, g)
	}
	if g.seq != seq || g.open == nil {
		return fmt.Errorf("timer: cannot park a message in segment %d: the newest segment is %d, and it must still be open",
			seq, g.seq)
	}
	if err := g.open.Add(e); err != nil {
		return err
	}
	t.counts.Scheduled++
	if t.nextValid && (t.next == 0 || e.Due < t.next) {
		t.next = e.Due
	}
	return nil
}

func (t *Table) lastLocked() *segment {
	if n := len(t.segments); n > 0 {
		return t.segments[n-1]
	}
	return nil
}

// Fire advances the cursor and records that the n pending entries in (from, to] were copied to
// their real topics. It returns ErrInconsistent unless from is the current cursor and to is after it.
func (t *Table) Fire(from, to Cursor, n int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if from != t.cursor || !from.Before(to) {
		return fmt.Errorf("%w: fire from (%v) to (%v), but the cursor is at (%v)", ErrInconsistent, from, to, t.cursor)
	}
	t.cursor, t.nextValid, t.rewinds = to, false, t.rewinds.after(to)
	t.canceled.dropThrough(to)
	t.counts.Fired += n
	kept := t.segments[:0]
	for _, g := range t.segments {
		if g.open != nil || to.Before(g.sealed[0].run.Last()) {
			kept = append(kept, g)
		}
	}
	clear(t.segments[len(kept):])
	t.segments = kept
	return nil
}

// CanCancel returns the error that Cancel would return.
func (t *Table) CanCancel(c Cursor) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.canCancelLocked(c)
}

func (t *Table) canCancelLocked(c Cursor) error {
	switch { // check for a repark first: the cursor may have passed c while the copy is still pending
	case c.Pos < t.reparked || t.canceled.has(c):
		return ErrCanceled
	case !t.cursor.Before(c) || t.rewinds.passed(c):
		return ErrTooLate
	case t.canceled.n >= MaxCanceled:
		return fmt.Errorf("%w: %d (limit %d)", ErrFull, t.canceled.n, MaxCanceled)
	}
	return nil
}

// Cancel marks the entry at c so that it is skipped. It does not check that the entry exists; the
// proposer gets c from Find. An error explains why nothing changed. It does not indicate
// corruption, because a cancel can race with a fire and the log order decides which wins.
func (t *Table) Cancel(c Cursor) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.canCancelLocked(c); err != nil {
		return err
	}
	t.canceled.add(c)
	t.counts.Cancelled++
	if c.Due == t.next {
		t.nextValid = false
	}
	return nil
}

// OpenRun returns the in-memory run of segment seq, or nil if there is none. The run may be read once
// the segment is complete.
func (t *Table) OpenRun(seq uint64) *OpenRun {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range t.segments {
		if g.seq == seq {
			return g.open
		}
	}
	return nil
}

// Attach adds the run of a sealed segment. Segments must be attached oldest first. Attach does nothing if r is nil,
// which means that the segment has no parked messages, or if the cursor has passed all its entries.
func (t *Table) Attach(seq uint64, r Run) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r == nil || !t.cursor.Before(r.Last()) {
		return nil
	}
	if g := t.lastLocked(); g != nil && g.seq >= seq {
		return fmt.Errorf("timer: cannot attach segment %d after segment %d", seq, g.seq)
	}
	t.segments = append(t.segments, &segment{seq: seq, sealed: []*source{sealedSource(r)}})
	t.nextValid = false
	return nil
}

// Seal replaces the in-memory run of segment seq with r, which must hold the same entries.
func (t *Table) Seal(seq uint64, r Run) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, g := range t.segments {
		if g.seq != seq || g.open == nil {
			continue
		}
		if r == nil || r.Len() != g.open.Len() {
			return fmt.Errorf("timer: the sidecar does not match the %d messages parked in segment %d", g.open.Len(), seq)
		}
		if !t.cursor.Before(r.Last()) {
			t.segments = append(t.segments[:i:i], t.segments[i+1:]...)
			return nil
		}
		g.open, g.sealed = nil, []*source{sealedSource(r)}
		return nil
	}
	return nil
}

// Replace replaces the unreadable sealed run of segment seq with o, which must hold the same entries.
func (t *Table) Replace(seq uint64, o *OpenRun) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range t.segments {
		if g.seq != seq || g.open != nil {
			continue
		}
		if n := g.sealed[0].len(); o.Len() != n {
			return fmt.Errorf("timer: %d messages are parked in segment %d, but its sidecar has %d", o.Len(), seq, n)
		}
		g.open, g.sealed, t.nextValid = o, nil, false
	}
	return nil
}

// DropBefore discards the runs of the segments before seq, which retention is deleting and which
// have no pending entries. Their canceled entries stay in the set until the cursor passes them,
// because replicas delete segments at different times but must have identical state.
func (t *Table) DropBefore(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	for n < len(t.segments) && t.segments[n].seq < seq {
		n++
	}
	t.segments = append([]*segment(nil), t.segments[n:]...)
	t.nextValid = false
}

// Reset empties the table.
func (t *Table) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cursor, t.reparked, t.rewinds, t.canceled, t.counts = Cursor{}, 0, nil, set{}, Counts{}
	t.segments, t.blocks, t.next, t.nextValid, t.heap = nil, 0, 0, false, nil
}

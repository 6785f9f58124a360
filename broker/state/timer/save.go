package timer

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// The saved state is little endian, with sizes in bytes:
//
//	version 1 | cursor: due 8, position 8 | scheduled 8 | fired 8 | canceled 8 | n 4 | n canceled entries, in order: due 8, position 8
//
// The entries themselves are in the segments' sidecars. A broker group that never parked a message
// saves nothing.
//
// Version 2 is written once there has been a repark. Before n, it adds the repark position (8) and
// the reparked count (8). Version 3 is written while there are rewinds. It is version 2 followed by
// each rewind: due 8, position 8, position of the rewind 8.
const (
	saveVersion  = 1
	saveReparked = 2
	saveRewound  = 3
	rewindBytes  = 24
	savedNumbers = 5 // 8-byte fields in the version 1 header
	cursorBytes  = 16
)

// savedHeader returns the number of bytes before the canceled entries.
func savedHeader(version byte) int {
	if version >= saveReparked {
		return 1 + (savedNumbers+2)*8 + 4
	}
	return 1 + savedNumbers*8 + 4
}

// ErrMalformed indicates that the input to Restore is malformed.
var ErrMalformed = errors.New("timer: saved state is malformed")

// Save returns the canonical encoding of the table without its runs, or nil if nothing was ever parked.
func (t *Table) Save() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == (Counts{}) && t.cursor == (Cursor{}) {
		return nil
	}
	le := binary.LittleEndian
	numbers := []int64{t.cursor.Due, t.cursor.Pos, t.counts.Scheduled, t.counts.Fired, t.counts.Cancelled}
	version := byte(saveVersion)
	if t.reparked != 0 || len(t.rewinds) > 0 {
		version, numbers = saveReparked, append(numbers, t.reparked, t.counts.Reparked)
	}
	if len(t.rewinds) > 0 {
		version = saveRewound
	}
	b := make([]byte, 1, savedHeader(version)+cursorBytes*t.canceled.n)
	b[0] = version
	for _, v := range numbers {
		b = le.AppendUint64(b, uint64(v))
	}
	b = le.AppendUint32(b, uint32(t.canceled.n))
	t.canceled.each(func(c Cursor) { b = le.AppendUint64(le.AppendUint64(b, uint64(c.Due)), uint64(c.Pos)) })
	for _, r := range t.rewinds {
		for _, v := range [...]int64{r.through.Due, r.through.Pos, r.pos} {
			b = le.AppendUint64(b, uint64(v))
		}
	}
	return b
}

// Restore loads the output of Save into an empty table. The caller attaches the runs afterward.
func (t *Table) Restore(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	header := savedHeader(b[0])
	if len(b) < header || b[0] < saveVersion || b[0] > saveRewound {
		return fmt.Errorf("%w: too short (%d bytes) or unsupported version %d", ErrMalformed, len(b), b[0])
	}
	le := binary.LittleEndian
	n := int(le.Uint32(b[header-4:]))
	end := header + n*cursorBytes
	if n > MaxCanceled || len(b) < end || (len(b) > end) != (b[0] == saveRewound) {
		return fmt.Errorf("%w: %d canceled entries do not match the length of %d bytes or exceed the limit of %d",
			ErrMalformed, n, len(b), MaxCanceled)
	}
	var v [savedNumbers + 2]int64
	for i := range (header - 5) / 8 {
		v[i] = int64(le.Uint64(b[1+8*i:]))
	}
	cursor, reparked, counts := Cursor{v[0], v[1]}, v[5], Counts{v[2], v[3], v[4], v[6]}
	if counts == (Counts{}) && cursor == (Cursor{}) || min(counts.Scheduled, counts.Fired, counts.Reparked) < 0 ||
		counts.Cancelled < int64(n) || reparked < 0 || reparked == 0 && b[0] == saveReparked {
		return fmt.Errorf("%w: invalid counts %+v or repark position %d", ErrMalformed, counts, reparked)
	}
	canceled, err := restoreCanceled(b[header:end], cursor, reparked)
	if err != nil {
		return err
	}
	rewinds, err := restoreRewinds(b[end:], cursor)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cursor, t.reparked, t.counts, t.canceled, t.nextValid = cursor, reparked, counts, canceled, false
	t.rewinds = rewinds
	return nil
}

func restoreRewinds(b []byte, cursor Cursor) (all rewinds, err error) {
	if len(b)%rewindBytes != 0 || len(b) > MaxRewinds*rewindBytes {
		return nil, fmt.Errorf("%w: the rewind list has the invalid length %d", ErrMalformed, len(b))
	}
	for le := binary.LittleEndian; len(b) > 0; b = b[rewindBytes:] {
		r := rewind{Cursor{int64(le.Uint64(b)), int64(le.Uint64(b[8:]))}, int64(le.Uint64(b[16:]))}
		if !cursor.Before(r.through) {
			return nil, fmt.Errorf("%w: a rewind starts at (%v), which is not after the cursor (%v)",
				ErrMalformed, r.through, cursor)
		}
		all = append(all, r)
	}
	return all, nil
}

// restoreCanceled decodes the canceled set. Its entries must be ascending, after the cursor and not void.
func restoreCanceled(b []byte, cursor Cursor, reparked int64) (canceled set, err error) {
	le, last := binary.LittleEndian, cursor
	for ; len(b) > 0; b = b[cursorBytes:] {
		c := Cursor{int64(le.Uint64(b)), int64(le.Uint64(b[8:]))}
		if !last.Before(c) || c.Pos < reparked {
			return set{}, fmt.Errorf("%w: canceled entry (%v) is not after (%v) or is before the repark position %d",
				ErrMalformed, c, last, reparked)
		}
		canceled.add(c)
		last = c
	}
	return canceled, nil
}

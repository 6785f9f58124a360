package txn

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/state/codec"
	"github.com/contrailmq/contrail/broker/state/entry"
)

const saveVersion = 1

// Minimum encoded sizes of an open and a decided transaction, in bytes.
const (
	minOpenBytes    = 7
	minDecidedBytes = 5
)

// Save returns the canonical encoding of the table (see package codec), or nil if there has never
// been a transaction.
//
//	version 1 | next | put committed rolledBack parked checks | groups: count, names ascending
//	open: count, each by ascending offset: offset-previous-1 | ±position | size | group | ±stored | immunity | checks [| last check-stored]
//	decided: count, each in log order: ±offset | ±position | ±at | group | decision*8+how
//
// ± marks a signed difference from the previous value.
func (t *Table) Save() []byte {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.next == 0 {
		return nil
	}
	names, at := t.namesLocked()
	b := binary.AppendUvarint([]byte{saveVersion}, uint64(t.next))
	for _, n := range []int64{t.counts.Put, t.counts.Committed, t.counts.RolledBack, t.counts.Parked,
		t.counts.ChecksAsked} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	b = binary.AppendUvarint(b, uint64(len(names)))
	for _, name := range names {
		b = codec.AppendName(b, name)
	}
	return t.saveDecidedLocked(t.saveOpenLocked(b, at), at)
}

// namesLocked returns the sorted producer groups of all open and decided transactions, and the
// index of each.
func (t *Table) namesLocked() (names []string, at map[string]int) {
	at = map[string]int{}
	for name := range t.groupAt {
		at[name] = 0
	}
	t.decided.each(func(d *Decided) { at[d.Group] = 0 })
	for name := range at {
		names = append(names, name)
	}
	slices.Sort(names)
	for i, name := range names {
		at[name] = i
	}
	return names, at
}

func (t *Table) saveOpenLocked(b []byte, at map[string]int) []byte {
	numbers := make([]uint64, len(t.groups)) // maps a group's index in the table to its index in the saved names
	for name, g := range t.groupAt {
		numbers[g] = uint64(at[name])
	}
	b = binary.AppendUvarint(b, uint64(t.all.n))
	last := slot{offset: -1}
	for i := t.all.head; i != none; i = t.slots[i].all.next {
		s := &t.slots[i]
		b = binary.AppendUvarint(b, uint64(s.offset-last.offset-1))
		b = binary.AppendVarint(b, s.position-last.position)
		b = binary.AppendUvarint(b, uint64(s.size))
		b = binary.AppendUvarint(b, numbers[s.group])
		b = binary.AppendVarint(b, s.stored-last.stored)
		b = binary.AppendUvarint(b, uint64(s.immunity))
		b = binary.AppendUvarint(b, uint64(s.checks))
		if s.checks > 0 {
			b = binary.AppendVarint(b, s.checked-s.stored)
		}
		last = *s
	}
	return b
}

func (t *Table) saveDecidedLocked(b []byte, at map[string]int) []byte {
	b = binary.AppendUvarint(b, uint64(len(t.decided.all)))
	var last Decided
	t.decided.each(func(d *Decided) {
		b = binary.AppendVarint(b, d.Offset-last.Offset)
		b = binary.AppendVarint(b, d.Position-last.Position)
		b = binary.AppendVarint(b, d.AtMillis-last.AtMillis)
		b = binary.AppendUvarint(b, uint64(at[d.Group]))
		b = append(b, byte(d.Decision)<<3|byte(d.How))
		last = *d
	})
	return b
}

// Restore replaces the table's state with the output of Save. On error, the table is left empty.
func (t *Table) Restore(b []byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resetLocked()
	if len(b) == 0 {
		return nil
	}
	r := codec.NewReader(b)
	t.restoreLocked(r)
	if err := r.End(); err != nil {
		t.resetLocked()
		return err
	}
	return nil
}

func (t *Table) restoreLocked(r *codec.Reader) {
	if v := r.Uint(); v != saveVersion {
		r.Failf("unsupported transaction state version %d (expected %d)", v, saveVersion)
	}
	t.next = int64(r.UintAtMost(math.MaxInt64, "next offset"))
	if t.next == 0 {
		r.Failf("an empty table must be saved as zero bytes")
	}
	for _, n := range []*int64{&t.counts.Put, &t.counts.Committed, &t.counts.RolledBack, &t.counts.Parked,
		&t.counts.ChecksAsked} {
		*n = int64(r.UintAtMost(math.MaxInt64, "counter"))
	}
	names := r.Names("producer groups")
	used := make([]bool, len(names))
	group := func() string {
		g := r.Uint()
		if g >= uint64(len(names)) {
			r.Failf("group index %d is out of range (%d groups)", g, len(names))
			return ""
		}
		used[g] = true
		return names[g]
	}
	t.restoreOpenLocked(r, group)
	t.restoreDecidedLocked(r, group)
	if i := slices.Index(used, false); i >= 0 {
		r.Failf("group %q has no transaction", names[i])
	}
}

func (t *Table) restoreOpenLocked(r *codec.Reader, group func() string) {
	h := Half{Offset: -1}
	for range r.Count(minOpenBytes, "open transaction count") {
		gap := r.Uint()
		if gap >= uint64(t.next-1-h.Offset) {
			r.Failf("an open transaction is not below the next offset %d", t.next)
		}
		if r.Err() != nil {
			return
		}
		h.Offset += int64(gap) + 1
		h.Position += r.Int()
		h.Size = int32(r.UintAtMost(math.MaxInt32, "message size"))
		h.Group = group()
		h.StoredMillis += r.Int()
		h.ImmunityMillis = int64(r.UintAtMost(MaxImmunityMillis, "check immunity time"))
		h.LastCheckMillis = 0
		h.Checks = int32(r.UintAtMost(math.MaxInt32, "checks"))
		if h.Checks > 0 {
			h.LastCheckMillis = h.StoredMillis + r.Int()
		}
		t.addLocked(&h)
	}
}

func (t *Table) restoreDecidedLocked(r *codec.Reader, group func() string) {
	n := r.Count(minDecidedBytes, "decided transaction count")
	if n > MaxDecided {
		r.Failf("too many decided transactions: %d (limit %d)", n, MaxDecided)
	}
	var d Decided
	for range n {
		d.Offset += r.Int()
		d.Position += r.Int()
		d.AtMillis += r.Int()
		d.Group = group()
		how := r.UintAtMost(math.MaxUint8, "decision byte")
		d.Decision, d.How = entry.TxnDecision(how>>3), entry.TxnSource(how&7)
		_, open := t.open[d.Offset]
		if open || t.decided.find(d.Offset) != nil || d.Offset < 0 || d.Offset >= t.next ||
			d.Decision < entry.TxnCommit || d.Decision > entry.TxnDiscarded {
			r.Failf("invalid or duplicate decided transaction: offset %d, decision %d", d.Offset, d.Decision)
		}
		if r.Err() != nil {
			return
		}
		t.decided.add(d)
	}
}

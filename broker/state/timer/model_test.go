package timer

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// model is a simple reference implementation of Table that keeps all entries in one list.
type model struct {
	table    *Table
	all      []modelEntry
	cursor   Cursor
	reparked int64
	counts   Counts
	seq      uint64                // the open segment
	sealed   map[uint64]*sealedRun // runs of the sealed segments that have not been dropped
	dropped  uint64                // number of the newest dropped segment
	pos      int64
}

type modelEntry struct {
	Entry
	seq      uint64
	canceled bool
	passed   bool // the cursor had passed the entry before a rewind
}

func (m *model) pending(keep func(*modelEntry) bool) (out []Entry) {
	for i := range m.all {
		if e := &m.all[i]; !e.canceled && !e.passed && e.Pos >= m.reparked && m.cursor.Before(e.Cursor()) && keep(e) {
			out = append(out, e.Entry)
		}
	}
	slices.SortFunc(out, func(a, b Entry) int { return a.Cursor().Compare(b.Cursor()) })
	return out
}

func (m *model) park(t *rapid.T) {
	for range rapid.IntRange(1, 600).Draw(t, "messages") {
		m.pos += int64(rapid.IntRange(1, 3).Draw(t, "gap"))
		e := Entry{Due: max(1, m.cursor.Due+int64(rapid.IntRange(0, 20).Draw(t, "in"))), Pos: m.pos,
			Key: rapid.Uint64Range(1, 3).Draw(t, "key"), Size: 9}
		if err := m.table.Park(m.seq, e); err != nil {
			t.Fatal(err)
		}
		m.all = append(m.all, modelEntry{e, m.seq, false, false})
		m.counts.Scheduled++
	}
}

func (m *model) fire(t *rapid.T) {
	upTo, limit := m.cursor.Due+int64(rapid.IntRange(-1, 15).Draw(t, "up to")), rapid.IntRange(1, 700).Draw(t, "limit")
	want := m.pending(func(e *modelEntry) bool { return e.Due <= upTo })
	want = want[:min(limit, len(want))]
	got, to, err := m.table.Due(nil, upTo, limit)
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("Due(%d) = %v, %v, want %v", upTo, got, err, want)
	}
	if n := len(want); n > 0 && to.Before(want[n-1].Cursor()) || to.Before(m.cursor) || to != m.cursor && to.Due > upTo {
		t.Fatalf("Due(%d) returned the invalid cursor %v", upTo, to)
	}
	left := m.pending(func(e *modelEntry) bool { return e.Due <= upTo && !to.Before(e.Cursor()) })
	if len(left) != len(want) {
		t.Fatalf("moving the cursor to %v passes %d pending messages, but Due returned %d", to, len(left), len(want))
	}
	if to == m.cursor || rapid.Bool().Draw(t, "proposal fails") {
		return
	}
	if err := m.table.Fire(m.cursor, to, int64(len(got))); err != nil {
		t.Fatal(err)
	}
	m.cursor = to
	m.counts.Fired += int64(len(got))
}

func (m *model) rewind(t *rapid.T) {
	if m.cursor.Due < 2 {
		return
	}
	to := Cursor{Due: rapid.Int64Range(1, m.cursor.Due-1).Draw(t, "back to")}
	m.pos++
	if err := m.table.Rewind(m.cursor, to, m.pos); err != nil {
		t.Fatal(err)
	}
	for i := range m.all {
		m.all[i].passed = m.all[i].passed || !m.cursor.Before(m.all[i].Cursor())
	}
	m.cursor = to
}

func (m *model) cancel(t *rapid.T) {
	for range rapid.IntRange(1, 50).Draw(t, "cancels") {
		if len(m.all) == 0 {
			return
		}
		e := &m.all[rapid.IntRange(0, len(m.all)-1).Draw(t, "which")]
		var want error
		switch {
		case e.Pos < m.reparked:
			want = ErrCanceled
		case !m.cursor.Before(e.Cursor()) || e.passed:
			want = ErrTooLate
		case e.canceled:
			want = ErrCanceled
		default:
			e.canceled = true
			m.counts.Cancelled++
		}
		if err := m.table.Cancel(e.Cursor()); !errors.Is(err, want) {
			t.Fatalf("Cancel(%v) = %v, want %v", e.Cursor(), err, want)
		}
	}
}

func (m *model) find(t *rapid.T) {
	due, key := m.cursor.Due+int64(rapid.IntRange(0, 20).Draw(t, "due")), rapid.Uint64Range(1, 3).Draw(t, "key")
	got, _, err := m.table.Find(due, key)
	if want := m.pending(func(e *modelEntry) bool { return e.Due == due && e.Key == key }); err != nil ||
		!slices.Equal(got, want) {
		t.Fatalf("Find(%d) = %v, %v, want %v", due, got, err, want)
	}
}

func (m *model) soon(t *rapid.T) {
	after := m.cursor.Due + int64(rapid.IntRange(0, 3).Draw(t, "after"))
	until := []int64{after + 2, after + 9, after + 30}
	got, err := m.table.DueHistogram(after, until, func(seq uint64) int64 {
		for _, e := range m.all {
			if e.seq == seq {
				return e.Pos
			}
		}
		return m.pos + 1
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, last := 0, after; i < len(until); last, i = until[i], i+1 {
		want := m.pending(func(e *modelEntry) bool { return e.Due > last && e.Due <= until[i] })
		if got[i] != int64(len(want)) {
			t.Fatalf("%d messages are due in (%d, %d], want %d", got[i], last, until[i], len(want))
		}
	}
}

// repark parks the pending messages with the lowest positions again.
func (m *model) repark(t *rapid.T) {
	seq, limit := rapid.Uint64Range(0, m.seq).Draw(t, "up to segment"), rapid.IntRange(1, 500).Draw(t, "limit")
	want := m.pending(func(e *modelEntry) bool { return e.seq <= seq })
	slices.SortFunc(want, func(a, b Entry) int { return cmp.Compare(a.Pos, b.Pos) })
	want = want[:min(limit, len(want))]
	got, err := m.table.Oldest(seq, limit)
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("Oldest(%d) = %v, %v, want %v", seq, got, err, want)
	}
	if len(got) == 0 || rapid.Bool().Draw(t, "proposal fails") {
		return
	}
	to := got[len(got)-1].Pos + 1
	if err := m.table.Repark(m.reparked, to, int64(len(got))); err != nil {
		t.Fatal(err)
	}
	m.reparked = to
	m.counts.Reparked += int64(len(got))
	for _, e := range got {
		m.pos++
		e.Pos = m.pos
		if err := m.table.Park(m.seq, e); err != nil {
			t.Fatal(err)
		}
		m.all = append(m.all, modelEntry{e, m.seq, false, false})
		m.counts.Scheduled++
	}
}

// end starts a new segment, and seals the previous ones either now or later.
func (m *model) end(t *rapid.T) {
	m.seq++
	if rapid.Bool().Draw(t, "sealed later") {
		return
	}
	m.sealAll(t)
}

func (m *model) sealAll(t *rapid.T) {
	for seq := m.dropped + 1; seq < m.seq; seq++ {
		o := m.table.OpenRun(seq)
		if o == nil {
			continue
		}
		m.sealed[seq] = seal(o.Sorted())
		if err := m.table.Seal(seq, m.sealed[seq]); err != nil {
			t.Fatal(err)
		}
	}
}

// drop removes the oldest segments that have no pending messages, as retention does.
func (m *model) drop(t *rapid.T) {
	for seq := m.dropped + 1; seq < m.seq; seq++ {
		want := m.pending(func(e *modelEntry) bool { return e.seq == seq })
		held, err := m.table.HasPending(seq)
		if err != nil || held != (len(want) > 0) {
			t.Fatalf("HasPending(%d) = %t, %v, but the model has %d pending messages", seq, held, err, len(want))
		}
		if held || m.table.OpenRun(seq) != nil {
			return
		}
		delete(m.sealed, seq)
		m.dropped = seq
		m.table.DropBefore(seq + 1)
	}
}

// restart rebuilds the table from its saved state and the sealed runs. It seals all segments first, so that no log
// replay is needed.
func (m *model) restart(t *rapid.T) {
	m.seq++
	m.sealAll(t)
	saved := m.table.Save()
	restored := New()
	if err := restored.Restore(saved); err != nil {
		t.Fatal(err)
	}
	for seq := m.dropped + 1; seq < m.seq; seq++ {
		if r := m.sealed[seq]; r != nil {
			if err := restored.Attach(seq, r); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !bytes.Equal(restored.Save(), saved) {
		t.Fatal("the restored table saves different bytes")
	}
	m.table = restored
}

func (m *model) check(t *rapid.T) {
	all := m.pending(func(*modelEntry) bool { return true })
	if c := m.table.Counts(); c != m.counts || c.Pending() != int64(len(all)) {
		t.Fatalf("counts = %+v, want %+v and %d pending", c, m.counts, len(all))
	}
	next, ok, err := m.table.Next()
	if err != nil || ok != (len(all) > 0) || ok && next != all[0].Due {
		t.Fatalf("Next() = %d, %t, %v, want the earliest of %d pending messages", next, ok, err, len(all))
	}
	for seq := m.dropped + 1; seq <= m.seq; seq++ {
		want := m.pending(func(e *modelEntry) bool { return e.seq == seq })
		from, to := int64(math.MaxInt64), int64(0)
		for _, e := range m.all {
			if e.seq == seq {
				from, to = min(from, e.Pos), max(to, e.Pos+1)
			}
		}
		if n, err := m.table.CountPending(seq, from, to); err != nil || n != len(want) {
			t.Fatalf("segment %d: CountPending = %d, %v, want %d", seq, n, err, len(want))
		}
		if got, err := m.table.OldestPending(nil, seq, 10); err != nil ||
			!slices.Equal(got, want[:min(10, len(want))]) {
			t.Fatalf("segment %d: OldestPending = %v, %v, want a prefix of %v", seq, got, err, want)
		}
	}
}

// After any sequence of operations, the table fires the same messages as the model, in order and only once.
func TestTableAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{table: New(), seq: 1, sealed: map[uint64]*sealedRun{}}
		t.Repeat(map[string]func(*rapid.T){
			"park": m.park, "park more": m.park, "fire": m.fire, "fire more": m.fire, "cancel": m.cancel,
			"rewind": m.rewind, "find": m.find, "histogram": m.soon, "repark": m.repark,
			"end a segment": m.end, "seal": m.sealAll, "drop": m.drop, "restart": m.restart, "": m.check,
		})
	})
}

// Replicas that seal and drop segments at different times must save the same bytes.
func TestSavedStateDoesNotDependOnSealsAndRetention(t *testing.T) {
	var saved [][]byte
	for replica := range 3 {
		tab := New()
		for seq := uint64(1); seq <= 3; seq++ {
			for i := range int64(10) {
				if err := tab.Park(seq, Entry{Due: 100*int64(4-seq) + i, Pos: int64(seq)*1000 + i}); err != nil {
					t.Fatal(err)
				}
			}
		}
		for i := range int64(10) { // cancel all messages of the first segment, which are due last
			if err := tab.Cancel(Cursor{300 + i, 1000 + i}); err != nil {
				t.Fatal(err)
			}
		}
		if replica > 0 {
			if err := sealSegment(tab, 1); err != nil {
				t.Fatal(err)
			}
		}
		if held, err := tab.HasPending(1); held || err != nil {
			t.Fatal("HasPending is true for a segment with only canceled messages; error:", err)
		}
		if replica > 1 {
			tab.DropBefore(2)
		}
		entries, to, err := tab.Due(nil, 150, 100)
		if err != nil || len(entries) != 10 {
			t.Fatal(entries, err)
		}
		if err := tab.Fire(Cursor{}, to, 10); err != nil {
			t.Fatal(err)
		}
		saved = append(saved, tab.Save())
	}
	if !bytes.Equal(saved[0], saved[1]) || !bytes.Equal(saved[0], saved[2]) {
		t.Errorf("%x", saved)
	}
}

// FuzzRestore checks that Restore either returns ErrMalformed, or loads a state that Save encodes to the same bytes.
func FuzzRestore(f *testing.F) {
	tab := New()
	f.Add(tab.Save())
	err := errors.Join(tab.Park(1, Entry{Due: 5, Pos: 1}), tab.Park(1, Entry{Due: 6, Pos: 2}))
	err = errors.Join(err, tab.Fire(Cursor{}, Cursor{5, 1}, 1), tab.Cancel(Cursor{6, 2}))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(tab.Save())
	f.Add(tab.Save()[:20])
	err = errors.Join(tab.Repark(0, 2, 0))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(tab.Save())
	f.Fuzz(func(t *testing.T, b []byte) {
		tab := New()
		if err := tab.Restore(b); err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if !bytes.Equal(tab.Save(), b) {
			t.Fatalf("input %x was saved as %x", b, tab.Save())
		}
	})
}

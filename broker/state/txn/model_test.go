package txn

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/codec"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// model is a simple reference implementation of Table.
type model struct {
	open    []Half
	decided []Decided
	counts  Counts
	next    int64
}

func (n *model) find(offset int64) int {
	return slices.IndexFunc(n.open, func(h Half) bool { return h.Offset == offset })
}

func (n *model) canEnd(w *EndRequest) (duplicate bool, ok bool) {
	if i := n.find(w.Offset); i >= 0 {
		h := n.open[i]
		return false, h.Position == w.Position &&
			(h.Group == w.Group || w.How == entry.TxnByAdmin || w.How == entry.TxnByLastCheck)
	}
	for _, d := range n.decided {
		if d.Offset == w.Offset {
			same := d.Position == w.Position &&
				(d.Group == w.Group || w.How == entry.TxnByAdmin || w.How == entry.TxnByLastCheck) &&
				d.Decision == w.Decision
			return same, same
		}
	}
	return false, false
}

// due returns the offsets that a first call to Table.Due should return.
func (n *model) due(now int64, s Settings) (check, discard []int64) {
	for _, h := range n.open {
		from := h.StoredMillis + max(s.TimeoutMillis, h.ImmunityMillis)
		if h.Checks > 0 {
			from = h.LastCheckMillis + s.IntervalMillis
		}
		switch old := now-h.StoredMillis >= s.MaxAgeMillis; {
		case old, now >= from && h.Checks >= s.ChecksMax:
			discard = append(discard, h.Offset)
		case now >= from:
			check = append(check, h.Offset)
		}
	}
	return check, discard
}

type fixture struct {
	table, restored *Table
	model           model
	now             int64
	settings        Settings
}

// After any sequence of operations, the table must agree with the model. So must a copy that was saved and restored at
// any point.
func TestTableAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &fixture{table: New(), restored: New(),
			settings: Settings{TimeoutMillis: 6, IntervalMillis: 30, ChecksMax: 3, MaxAgeMillis: 500}}
		t.Repeat(map[string]func(*rapid.T){
			"put":   w.put,
			"end":   w.end,
			"check": w.check,
			"due":   w.due,
			"save":  w.save,
			"":      w.checkState,
		})
	})
}

func (w *fixture) applyToBoth(t *rapid.T, what string, f func(*Table) error) error {
	err := f(w.table)
	if other := f(w.restored); (err == nil) != (other == nil) {
		t.Fatalf("%s: the table returned %v, but the restored copy returned %v", what, err, other)
	}
	return err
}

func (w *fixture) put(t *rapid.T) {
	w.now += rapid.Int64Range(0, 20).Draw(t, "later")
	h := Half{
		Offset:       w.model.next + rapid.Int64Range(-1, 2).Draw(t, "gap"),
		Group:        rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "group"),
		StoredMillis: w.now, ImmunityMillis: rapid.SampledFrom([]int64{0, 0, 3, 90}).Draw(t, "immunity"),
		Size: rapid.Int32Range(0, 9).Draw(t, "size"),
	}
	h.Position = 10 * h.Offset
	err := w.applyToBoth(t, "put", func(table *Table) error { return table.Put(&h) })
	if (err == nil) != (h.Offset >= w.model.next && h.Offset >= 0) {
		t.Fatalf("Put of offset %d with next offset %d: unexpected result %v", h.Offset, w.model.next, err)
	}
	if err == nil {
		w.model.open = append(w.model.open, h)
		w.model.next = h.Offset + 1
		w.model.counts.Put++
	}
}

func (w *fixture) end(t *rapid.T) {
	w.now += rapid.Int64Range(0, 20).Draw(t, "later")
	offset := rapid.Int64Range(-1, w.model.next).Draw(t, "offset")
	request := EndRequest{
		Offset: offset, Position: 10*offset + rapid.SampledFrom([]int64{0, 0, 0, 1}).Draw(t, "off"),
		Group:    rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "group"),
		Decision: entry.TxnDecision(rapid.IntRange(1, 3).Draw(t, "decision")),
		How:      entry.TxnSource(rapid.IntRange(2, 4).Draw(t, "how")),
	}
	_, duplicate, err := w.table.CanEnd(w.now, w.settings.TimeoutMillis, &request)
	wantDuplicate, ok := w.model.canEnd(&request)
	var rejection *Rejection
	if duplicate != wantDuplicate || (err == nil) != ok || err != nil && !errors.As(err, &rejection) {
		t.Fatalf("CanEnd(%+v) = %t, %v, which disagrees with the model", request, duplicate, err)
	}
	i := w.model.find(offset)
	e := entry.TxnEnd{Offset: offset, Position: request.Position, AtMillis: w.now, Decision: request.Decision, How: request.How}
	applied := w.applyToBoth(t, "end", func(table *Table) error { return table.End(&e) })
	if valid := i >= 0 && w.model.open[i].Position == request.Position; (applied == nil) != valid {
		t.Fatalf("End(%+v) = %v, which disagrees with the model", e, applied)
	}
	if applied == nil {
		w.model.decided = append(w.model.decided,
			Decided{offset, request.Position, w.now, w.model.open[i].Group, request.Decision, request.How})
		w.model.open = slices.Delete(w.model.open, i, i+1)
		*w.model.counts.of(request.Decision)++
	}
}

func (w *fixture) check(t *rapid.T) {
	w.now += rapid.Int64Range(0, 20).Draw(t, "later")
	c := entry.TxnCheck{
		Offset: rapid.Int64Range(0, w.model.next).Draw(t, "offset"), AtMillis: w.now,
		Times: rapid.Int32Range(1, 3).Draw(t, "times"),
		Group: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "group"),
	}
	i := w.model.find(c.Offset)
	valid := i >= 0 && w.model.open[i].Group == c.Group && w.model.open[i].Checks+1 == c.Times
	if err := w.applyToBoth(t, "check", func(table *Table) error { return table.Check(&c) }); (err == nil) != valid {
		t.Fatalf("Check(%+v) = %v, which disagrees with the model", c, err)
	}
	if valid {
		w.model.open[i].Checks, w.model.open[i].LastCheckMillis = c.Times, c.AtMillis
		w.model.counts.ChecksAsked++
	}
}

// due checks Table.Due. A new leader must return every due message, whereas the current one may omit those that it
// returned recently.
func (w *fixture) due(t *rapid.T) {
	w.now += rapid.Int64Range(0, 60).Draw(t, "later")
	check, discard := w.model.due(w.now, w.settings)
	if rapid.Bool().Draw(t, "new leader") {
		w.table.DropSchedule()
		gotCheck, gotDiscard, _ := w.table.Due(w.now, w.settings, 1<<20)
		if !slices.Equal(sorted(gotCheck), check) || !slices.Equal(sorted(gotDiscard), discard) {
			t.Fatalf("Due(%d) checks %v and discards %v, want %v and %v", w.now, sorted(gotCheck), sorted(gotDiscard),
				check, discard)
		}
		return
	}
	limit := rapid.IntRange(1, 3).Draw(t, "limit")
	gotCheck, gotDiscard, next := w.table.Due(w.now, w.settings, limit)
	for _, offset := range sorted(gotCheck) {
		if !slices.Contains(check, offset) {
			t.Fatalf("Due(%d) checks %d, want one of %v", w.now, offset, check)
		}
	}
	for _, offset := range sorted(gotDiscard) {
		if !slices.Contains(discard, offset) {
			t.Fatalf("Due(%d) discards %d, want one of %v", w.now, offset, discard)
		}
	}
	if n := len(gotCheck) + len(gotDiscard); n > limit || n < limit && next <= w.now && next != 0 ||
		(next == 0) != (len(w.model.open) == 0) {
		t.Fatalf("Due(%d) returned %d messages with limit %d and next time %d, while %d are open",
			w.now, n, limit, next, len(w.model.open))
	}
}

func sorted(halves []Half) (out []int64) {
	for _, h := range halves {
		out = append(out, h.Offset)
	}
	slices.Sort(out)
	return out
}

func (w *fixture) save(t *rapid.T) {
	w.restored = New()
	if err := w.restored.Restore(w.table.Save()); err != nil {
		t.Fatal(err)
	}
}

func (w *fixture) checkState(t *rapid.T) {
	if got := w.table.Open("", 1<<20); !slices.Equal(got, w.model.open) {
		t.Fatalf("open transactions = %v, want %v", got, w.model.open)
	}
	want := w.model.counts
	want.Open = len(w.model.open)
	if w.table.Counts() != want || w.restored.Counts() != want {
		t.Fatalf("counts = %+v and %+v in the restored copy, want %+v", w.table.Counts(), w.restored.Counts(), want)
	}
	for _, d := range w.model.decided {
		if got, ok := w.table.Decided(d.Offset); !ok || got != d {
			t.Fatalf("Decided = %+v, %t, want %+v", got, ok, d)
		}
	}
	for _, g := range w.table.Groups() {
		of := w.table.Open(g.Group, 1<<20)
		if g.Group != "" && (len(of) != g.Open || of[0].StoredMillis != g.OldestStoredMillis) {
			t.Fatalf("group summary %+v does not match its open transactions %v", g, of)
		}
	}
	if !bytes.Equal(w.table.Save(), w.restored.Save()) {
		t.Fatal("the restored copy saves different bytes")
	}
}

// The table remembers exactly the last MaxDecided decisions, also after Save and Restore.
func TestOldDecisionsAreForgotten(t *testing.T) {
	table := New()
	const more = 10
	for i := range int64(MaxDecided + more) {
		end := entry.TxnEnd{Offset: i, Position: 10 * i, Decision: entry.TxnCommit, How: entry.TxnByProducer}
		if err := errors.Join(table.Put(&Half{Offset: i, Position: 10 * i, Group: "g"}), table.End(&end)); err != nil {
			t.Fatal(err)
		}
	}
	restored := New()
	if err := restored.Restore(table.Save()); err != nil {
		t.Fatal(err)
	}
	for _, x := range []*Table{table, restored} {
		if _, ok := x.Decided(more - 1); ok {
			t.Error("more than MaxDecided decisions are remembered")
		}
		if _, ok := x.Decided(more); !ok {
			t.Error("the oldest of the last MaxDecided decisions was forgotten")
		}
	}
	if !bytes.Equal(table.Save(), restored.Save()) {
		t.Error("the restored copy saves different bytes")
	}
}

// FuzzRestore checks that Restore either rejects its input, or loads a state that Save encodes to the same bytes.
func FuzzRestore(f *testing.F) {
	table := New()
	f.Add(table.Save())
	for i := range int64(6) {
		_ = table.Put(&Half{Offset: 2 * i, Position: 100 * i, Size: 100, Group: string(rune('a' + i%3)),
			StoredMillis: 1000 + i})
	}
	_ = table.Check(&entry.TxnCheck{Offset: 2, AtMillis: 9000, Times: 1, Group: "b"})
	_ = table.End(&entry.TxnEnd{Offset: 4, Position: 200, AtMillis: 9000, Decision: entry.TxnRollback,
		How: entry.TxnByAdmin})
	f.Add(table.Save())
	f.Fuzz(func(t *testing.T, b []byte) {
		table := New()
		if err := table.Restore(b); err != nil {
			if !errors.Is(err, codec.ErrFormat) || table.Save() != nil {
				t.Fatalf("got %v and %d bytes of state, want ErrFormat and an empty table", err, len(table.Save()))
			}
			return
		}
		if got := table.Save(); !bytes.Equal(got, b) {
			t.Fatalf("Save returned %x, want the input", got)
		}
	})
}

// BenchmarkOpen measures Put, End and Due while a million other half messages are open.
func BenchmarkOpen(b *testing.B) {
	table := New()
	at := int64(0)
	put := func() {
		_ = table.Put(&Half{Offset: at, Position: 10 * at, Group: "g", StoredMillis: at})
		at++
	}
	for range MaxOpen {
		put()
	}
	table.Due(0, DefaultSettings(), 1)
	b.ReportAllocs()
	for b.Loop() {
		put()
		_ = table.End(&entry.TxnEnd{Offset: at - 1, Position: 10 * (at - 1), Decision: entry.TxnCommit,
			How: entry.TxnByProducer})
		table.Due(0, DefaultSettings(), 1)
	}
}

func BenchmarkSaveOpen(b *testing.B) {
	table := New()
	for i := range int64(MaxOpen) {
		_ = table.Put(&Half{Offset: i, Position: 300 * i, Size: 300, Group: "g", StoredMillis: 1_700_000_000_000 +
			i/50})
	}
	for b.Loop() {
		b.ReportMetric(float64(len(table.Save()))/MaxOpen, "B/half")
	}
}

// Ended transactions leave at most about maxStaleItems items in the heap, and removing those items keeps the open
// transaction scheduled.
func TestStaleHeapItemsAreRemoved(t *testing.T) {
	table, s := New(), DefaultSettings()
	table.Due(0, s, 1)
	if err := table.Put(&Half{Offset: 0, Group: "g"}); err != nil {
		t.Fatal(err)
	}
	for i := range int64(3 * maxStaleItems) {
		end := entry.TxnEnd{Offset: 1 + i, Decision: entry.TxnCommit, How: entry.TxnByProducer}
		if err := errors.Join(table.Put(&Half{Offset: 1 + i, Group: "g"}), table.End(&end)); err != nil {
			t.Fatal(err)
		}
		if n := table.schedule.heap.Len(); n > maxStaleItems+4 {
			t.Fatalf("the heap has %d items for one transaction", n)
		}
	}
	check, _, next := table.Due(6000, s, 10)
	if len(check) != 1 || check[0].Offset != 0 || next != 6000+DueRetryMillis {
		t.Errorf("Due = %+v with next time %d, want only offset 0", check, next)
	}
	if h, ok := table.Oldest(); !ok || h != check[0] {
		t.Errorf("Oldest() = %+v, want the open transaction", h)
	}
}

// The rejection for exceeding MaxOpen states the counts and the limit.
func TestCheckCapacity(t *testing.T) {
	table := New()
	if err := table.CheckCapacity(MaxOpen); err != nil {
		t.Error(err)
	}
	var rejection *Rejection
	if err := table.CheckCapacity(MaxOpen + 1); !errors.As(err, &rejection) ||
		rejection.Text != "too many open transactions: 0 are open, and 1048577 more would exceed the limit of 1048576" {
		t.Error(err)
	}
}

// HalfOf reads the fields of a stored half message. An invalid immunity time counts as 0, and a very long one is
// capped.
func TestHalfOf(t *testing.T) {
	for seconds, want := range map[string]int64{"": 0, "5": 5000, "0": 0, "-1": 0, "x": 0,
		"999999999999": MaxImmunityMillis} {
		run := message.AppendProperty(nil, message.PropProducerGroup, "g")
		run = message.AppendProperty(run, PropImmunity, seconds)
		v := message.View(message.Append(nil, &message.Draft{Topic: []byte("half"), Properties: run}))
		message.Place(v, 0, 7, 800, 900)
		if got := HalfOf(v); got != (Half{Offset: 7, Position: 800, Size: int32(len(v)), Group: "g", StoredMillis: 900,
			ImmunityMillis: want, Sum: crc32.Checksum(v, castagnoli)}) {
			t.Errorf("immunity %q: wrong result %+v", seconds, got)
		}
	}
}

package timer

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// sealedRun is an in-memory implementation of Run.
type sealedRun struct {
	entries []Entry
	fences  []Cursor
	fail    error
}

func seal(entries []Entry) *sealedRun {
	r := &sealedRun{entries: entries}
	for i := 0; i < len(entries); i += BlockEntries {
		r.fences = append(r.fences, entries[i].Cursor())
	}
	return r
}

func (r *sealedRun) Len() int         { return len(r.entries) }
func (r *sealedRun) Fences() []Cursor { return r.fences }
func (r *sealedRun) Last() Cursor     { return r.entries[len(r.entries)-1].Cursor() }

func (r *sealedRun) Read(dst []Entry, block int) ([]Entry, error) {
	return append(dst, r.entries[block*BlockEntries:min(len(r.entries), (block+1)*BlockEntries)]...), r.fail
}

// sealSegment seals a segment, as the shard does after writing its sidecar.
func sealSegment(t *Table, seq uint64) error {
	o := t.OpenRun(seq)
	if o == nil {
		return t.Seal(seq, nil)
	}
	return t.Seal(seq, seal(o.Sorted()))
}

// TestScenarios runs the commands in testdata/scenarios. The messages of segment n have positions 100n to 100n+99.
//
//	park seg=1             parks a message for each input line "due position key"
//	next                   prints the first due time
//	due up-to=5 limit=2    prints the entries that would be fired
//	fire up-to=5           calls Due and then Fire
//	apply                  calls Fire for each input line "due position due position"
//	cancel                 cancels a message for each input line "due position"
//	find due=5 key=1       calls Find
//	repark seg=1 limit=2   calls Oldest and then Repark
//	seal seg=1             seals a segment
//	drop before=2          calls DropBefore
//	state                  prints the counts and segments
//	restart                saves and restores the table, and attaches the sealed runs
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		s := &scenario{table: New()}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.run(t, d) })
	})
}

type scenario struct {
	table *Table
	runs  []Entry // entries of sealed segments; Size holds the segment number
}

func (s *scenario) run(t *testing.T, d *datadriven.TestData) string {
	var (
		seg, before, key uint64
		upTo, due        int64 = math.MaxInt64, 0
		limit                  = 1000
		out              strings.Builder
	)
	d.MaybeScanArgs(t, "seg", &seg)
	d.MaybeScanArgs(t, "before", &before)
	d.MaybeScanArgs(t, "key", &key)
	d.MaybeScanArgs(t, "up-to", &upTo)
	d.MaybeScanArgs(t, "due", &due)
	d.MaybeScanArgs(t, "limit", &limit)
	printErr := func(err error) {
		if err != nil {
			fmt.Fprintln(&out, err)
		}
	}
	switch d.Cmd {
	case "park":
		each(t, d.Input, func(v []int64) {
			printErr(s.table.Park(seg, Entry{Due: v[0], Pos: v[1], Key: uint64(v[2]), Size: uint32(seg)}))
		})
	case "next":
		next, ok, err := s.table.Next()
		printErr(err)
		fmt.Fprintln(&out, next, ok)
	case "due", "fire":
		from := s.table.Cursor()
		entries, to, err := s.table.Due(nil, upTo, limit)
		printErr(err)
		list(&out, entries)
		fmt.Fprintln(&out, "to:", to)
		if d.Cmd == "fire" {
			printErr(s.table.Fire(from, to, int64(len(entries))))
		}
	case "apply":
		each(t, d.Input, func(v []int64) { printErr(s.table.Fire(Cursor{v[0], v[1]}, Cursor{v[2], v[3]}, 1)) })
	case "cancel":
		each(t, d.Input, func(v []int64) { printErr(s.table.Cancel(Cursor{v[0], v[1]})) })
	case "find":
		entries, _, err := s.table.Find(due, key)
		printErr(err)
		list(&out, entries)
	case "repark":
		entries, err := s.table.Oldest(seg, limit)
		printErr(err)
		list(&out, entries)
		printErr(s.table.Repark(s.table.Reparked(), entries[len(entries)-1].Pos+1, int64(len(entries))))
	case "seal":
		if o := s.table.OpenRun(seg); o != nil {
			s.runs = append(s.runs, o.Sorted()...)
		}
		printErr(sealSegment(s.table, seg))
	case "drop":
		s.table.DropBefore(before)
	case "restart":
		printErr(s.restart())
	case "state":
		s.state(&out)
	default:
		t.Fatalf("unknown command %s", d.Cmd)
	}
	return out.String()
}

func (s *scenario) restart() error {
	saved := s.table.Save()
	s.table = New()
	err := s.table.Restore(saved)
	for i := 0; i < len(s.runs); {
		n := i
		for n < len(s.runs) && s.runs[n].Size == s.runs[i].Size {
			n++
		}
		err = errors.Join(err, s.table.Attach(uint64(s.runs[i].Size), seal(s.runs[i:n])))
		i = n
	}
	return err
}

func (s *scenario) state(out *strings.Builder) {
	c := s.table.Counts()
	fmt.Fprintf(out, "%+v pending %d, cursor: %v\n", c, c.Pending(), s.table.Cursor())
	for _, g := range s.table.segments {
		n, err := s.table.CountPending(g.seq, int64(100*g.seq), int64(100*g.seq+100))
		held, err2 := s.table.HasPending(g.seq)
		fmt.Fprintf(out, "segment %d: sealed %t, pending %d, held %t\n", g.seq, g.open == nil, n, held)
		if err := errors.Join(err, err2); err != nil {
			fmt.Fprintln(out, err)
		}
	}
}

func each(t *testing.T, lines string, f func([]int64)) {
	t.Helper()
	for line := range strings.SplitSeq(strings.TrimSpace(lines), "\n") {
		var v []int64
		for field := range strings.FieldsSeq(line) {
			var n int64
			if _, err := fmt.Sscan(field, &n); err != nil {
				t.Fatal(err)
			}
			v = append(v, n)
		}
		f(v)
	}
}

func list(out *strings.Builder, entries []Entry) {
	for _, e := range entries {
		fmt.Fprintf(out, "%d@%d\n", e.Due, e.Pos)
	}
}

// A read error is returned to the caller and leaves the table unchanged, so that a retry can succeed.
func TestReadErrorsAreReturned(t *testing.T) {
	tab := New()
	r := seal([]Entry{{Due: 1, Pos: 1}, {Due: 2, Pos: 2}})
	if err := tab.Attach(1, r); err != nil {
		t.Fatal(err)
	}
	r.fail = errors.New("simulated disk error")
	if _, _, err := tab.Next(); !errors.Is(err, r.fail) {
		t.Errorf("Next: got %v, want the read error", err)
	}
	if got, to, err := tab.Due(nil, 9, 9); !errors.Is(err, r.fail) || len(got) > 0 || to != (Cursor{}) {
		t.Errorf("Due = %v, %v, %v, want only the read error", got, to, err)
	}
	if _, _, err := tab.Find(1, 0); !errors.Is(err, r.fail) {
		t.Errorf("Find: got %v, want the read error", err)
	}
	if _, err := tab.HasPending(1); !errors.Is(err, r.fail) {
		t.Errorf("HasPending: got %v, want the read error", err)
	}
	r.fail = nil
	if got, _, err := tab.Due(nil, 9, 9); err != nil || len(got) != 2 {
		t.Errorf("Due after the error = %v, %v, want both entries", got, err)
	}
}

// The number of canceled entries is limited. Entries that the cursor has passed no longer count toward the limit.
func TestCanceledSetIsBounded(t *testing.T) {
	tab := New()
	stride := int64(testenv.Size(1, 1, 7919)) // inserting in scattered order is much slower
	for i := range int64(MaxCanceled) {
		if err := tab.Cancel(Cursor{i*stride%MaxCanceled + 10, i}); err != nil {
			t.Fatal(err)
		}
	}
	err := tab.Cancel(Cursor{MaxCanceled + 100, 0})
	if !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), "1048576 (limit 1048576)") {
		t.Fatalf("Cancel beyond the limit: got %v, want ErrFull with the count and the limit", err)
	}
	if n := tab.Counts().Cancelled; n != MaxCanceled {
		t.Errorf("canceled count = %d, want MaxCanceled", n)
	}
	restored := New()
	if err := restored.Restore(tab.Save()); err != nil || restored.canceled.n != MaxCanceled {
		t.Fatalf("the restored table has %d canceled entries, want MaxCanceled; error: %v", restored.canceled.n, err)
	}
	if err := tab.Fire(Cursor{}, Cursor{10, math.MaxInt64}, 0); err != nil {
		t.Fatal(err)
	}
	if err := tab.Cancel(Cursor{MaxCanceled + 100, 0}); err != nil {
		t.Errorf("Cancel after the cursor passed an entry: %v", err)
	}
}

// At most maxCachedBlocks blocks are in memory, however many runs there are.
func TestBlocksAreBounded(t *testing.T) {
	tab := New()
	const runs = 3 * maxCachedBlocks
	for i := range uint64(runs) {
		if err := tab.Attach(i+1, seal([]Entry{{Due: int64(i), Pos: 1}, {Due: int64(i) + runs, Pos: 2}})); err != nil {
			t.Fatal(err)
		}
	}
	if got, _, err := tab.Due(nil, math.MaxInt64, 10*runs); err != nil || len(got) != 2*runs {
		t.Fatalf("got %d due entries, want all of them; error: %v", len(got), err)
	}
	kept := 0
	for _, g := range tab.segments {
		if g.sealed[0].block != nil {
			kept++
		}
	}
	if kept == 0 || kept > maxCachedBlocks {
		t.Errorf("%d blocks are cached, want 1 to maxCachedBlocks", kept)
	}
}

// Other goroutines may query the table while messages are parked, sealed and fired. The test relies on the race
// detector.
func TestConcurrentReaders(t *testing.T) {
	tab, stop := New(), make(chan struct{})
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for due := int64(1); ; due = due%2000 + 1 {
				select {
				case <-stop:
					return
				default:
				}
				_, _, err := tab.Find(due, 1)
				_, _, err2 := tab.Next()
				if err := errors.Join(err, err2); err != nil {
					t.Error(err)
					return
				}
				_ = tab.CanCancel(Cursor{due, due})
			}
		})
	}
	for seq := uint64(1); seq <= 20; seq++ {
		from := tab.Cursor()
		for i := range int64(600) {
			if err := tab.Park(seq, Entry{Due: from.Due + 1 + i*31%200, Pos: int64(seq)*1000 + i, Key: 1}); err != nil {
				t.Fatal(err)
			}
		}
		entries, to, err := tab.Due(nil, from.Due+100, 1000)
		if err := errors.Join(err, sealSegment(tab, seq), tab.Fire(from, to, int64(len(entries)))); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	readers.Wait()
}

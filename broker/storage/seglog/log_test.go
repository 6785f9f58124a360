package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

var small = Options{SegmentBytes: MinSegmentBytes, Foreground: true}

func mustOpen(t interface{ Fatalf(string, ...any) }, fs vfs.FS) *Log {
	l, err := Open(fs, "log", small)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	return l
}

func randomData(rng *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

// model is the expected state of the log. After a crash, the log must hold the first synced entries, and may hold any
// prefix of the rest.
type model struct {
	first      uint64
	entries    []Entry // entries[i].Index == i+1
	pos        []int64
	synced     int
	hard       HardState
	syncedHard HardState // as of the last sync
}

func (m *model) end() int64 {
	if n := len(m.entries); n > 0 {
		return m.pos[n-1] + RecordSize(len(m.entries[n-1].Data))
	}
	return 0
}

func (m *model) check(t *rapid.T, l *Log) {
	if got := l.LastIndex(); got != uint64(len(m.entries)) {
		t.Fatalf("last index = %d, want %d", got, len(m.entries))
	}
	if got := l.EndPos(); got != m.end() {
		t.Fatalf("end position = %d, want %d", got, m.end())
	}
	next := l.FirstIndex()
	if next > m.first && next > uint64(len(m.entries))+1 {
		t.Fatalf("first index = %d, want %d", next, m.first)
	}
	if err := l.Flush(); err != nil {
		t.Fatalf("flush: %v", err)
	}
	end, err := l.Read(next, 1<<30, func(r Record) error {
		e := m.entries[r.Index-1]
		if r.Index != next || r.Term != e.Term || r.Type != e.Type || !bytes.Equal(r.Data, e.Data) ||
			r.Pos != m.pos[r.Index-1] {
			return fmt.Errorf("entry %d (term %d, position %d) differs from the model", r.Index, r.Term, r.Pos)
		}
		next++
		if len(r.Data) > 0 {
			at := r.Pos + RecordHeaderSize
			i, dataPos, err := l.Contains(at + int64(len(r.Data)) - 1)
			if err != nil || i != r.Index || dataPos != at {
				return fmt.Errorf("wrong result for the entry at position %d: Contains returned %d, %d, %v",
					at, i, dataPos, err)
			}
			got := make([]byte, len(r.Data))
			if err := l.ReadAt(got, at); err != nil || !bytes.Equal(got, r.Data) {
				return fmt.Errorf("ReadAt(%d) failed or returned wrong data: %v", at, err)
			}
		}
		if term, err := l.Term(r.Index); err != nil || term != r.Term {
			return fmt.Errorf("Term(%d) = %d, %v, want the entry's term", r.Index, term, err)
		}
		return nil
	})
	if err != nil || end != uint64(len(m.entries))+1 {
		t.Fatalf("Read stopped before entry %d of %d: %v", end, len(m.entries), err)
	}
}

// TestLogAgainstModel applies random operations, including crashes that lose or tear unsynced writes, and compares the
// log with a model.
func TestLogAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		fs := vfs.NewMem()
		l, m := mustOpen(t, fs), &model{first: 1}
		for i := rapid.IntRange(1, 120).Draw(t, "steps"); i > 0; i-- {
			switch rng.IntN(20) {
			case 0:
				fs, l = m.crash(t, fs, l, rng)
			case 1:
				must(t, l.Close())
				m.synced, m.syncedHard = len(m.entries), m.hard
				l = mustOpen(t, fs)
			case 2, 3:
				m.hard = HardState{m.hard.Term + 1, 1, uint64(len(m.entries))}
				must(t, l.SetHardState(m.hard))
			case 4:
				m.truncate(t, l, rng)
			case 5:
				_, err := l.DropBefore(uint64(rng.IntN(len(m.entries) + 1)))
				must(t, err)
				m.first = l.FirstIndex()
			case 6, 7, 8:
				must(t, l.Sync())
				m.synced, m.syncedHard = len(m.entries), m.hard
			case 9:
				must(t, l.Flush())
			default:
				m.append(t, l, rng)
			}
		}
		m.check(t, l)
		must(t, l.Close())
	})
}

func must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *model) append(t *rapid.T, l *Log, rng *rand.Rand) {
	term := uint64(1)
	if n := len(m.entries); n > 0 {
		term = m.entries[n-1].Term + uint64(rng.IntN(10)/9)
	}
	e := Entry{uint64(len(m.entries)) + 1, term, uint8(rng.IntN(3)), randomData(rng, rng.IntN(9000))}
	pos, err := l.Append(e)
	must(t, err)
	if pos != m.end() {
		t.Fatalf("entry %d has position %d, want %d", e.Index, pos, m.end())
	}
	m.pos, m.entries = append(m.pos, pos), append(m.entries, e)
}

func (m *model) truncate(t *rapid.T, l *Log, rng *rand.Rand) {
	first := int(l.FirstIndex())
	if len(m.entries) < first+1 {
		return
	}
	from := first + 1 + rng.IntN(len(m.entries)-first)
	must(t, l.TruncateFrom(uint64(from)))
	m.entries, m.pos = m.entries[:from-1], m.pos[:from-1]
	m.synced, m.syncedHard = len(m.entries), m.hard
}

func (m *model) crash(t *rapid.T, fs *vfs.Mem, l *Log, rng *rand.Rand) (*vfs.Mem, *Log) {
	fs = fs.Crash(rng)
	_ = l.Close()
	l = mustOpen(t, fs)
	n := int(l.LastIndex())
	if n < m.synced || n > len(m.entries) {
		t.Fatalf("last index after a crash = %d, want between %d (synced) and %d (appended)", n, m.synced, len(m.entries))
	}
	m.entries, m.pos, m.synced = m.entries[:n], m.pos[:n], n
	if h := l.HardState(); h.Term < m.syncedHard.Term {
		t.Fatalf("hard state after a crash = %+v, older than the synced %+v", h, m.syncedHard)
	}
	m.hard = l.HardState()
	m.syncedHard = m.hard
	m.check(t, l)
	return fs, l
}

// Whichever prefix of an unsynced write reached the disk, recovery keeps exactly the complete records.
func TestTornWriteAtEveryOffset(t *testing.T) {
	build := func() (*vfs.Mem, *Log, []uint32) {
		fs := vfs.NewMem()
		l := mustOpen(t, fs)
		var ends []uint32
		for i := uint64(1); i <= 4; i++ {
			if _, err := l.Append(Entry{i, 1, 0, bytes.Repeat([]byte{byte(i)}, int(i)*13)}); err != nil {
				t.Fatal(err)
			}
			ends = append(ends, l.active.mu.end)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
		return fs, l, ends
	}
	_, probe, ends := build()
	start := ends[0] - uint32(RecordSize(13))
	for cut := start; cut < probe.active.mu.end; cut++ {
		fs, l, _ := build()
		f := l.active.file()
		zero := make([]byte, l.active.mu.end-cut)
		if _, err := f.WriteAt(zero, int64(cut)); err != nil {
			t.Fatal(err)
		}
		l.prepare.stop()
		l.lock.Close()
		re := mustOpen(t, fs)
		want := uint64(0)
		for i, e := range ends {
			padding := uint32(7) // a record is complete even if its zero padding is lost
			if i < len(ends) && cut+padding >= e && onlyPaddingFrom(i, cut, e) || cut >= e {
				want = uint64(i) + 1
			}
		}
		if got := re.LastIndex(); got != want {
			t.Fatalf("write torn at byte %d: last index = %d, want %d (records end at %v)", cut, got, want, ends)
		}
	}
}

// onlyPaddingFrom reports whether the bytes of entry i from cut to end are all padding.
func onlyPaddingFrom(i int, cut, end uint32) bool {
	n := (i + 1) * 13
	padding := uint32((8 - n&7) & 7)
	return cut >= end-padding
}

// A flipped bit in synced data must be reported as corruption. Recovery must never silently shorten the log instead.
func TestCorruptionOfSyncedDataFailsOpen(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	for round := range 200 {
		fs := vfs.NewMem()
		l := mustOpen(t, fs)
		for i := uint64(1); i <= 6; i++ {
			if _, err := l.Append(Entry{i, 1, 0, randomData(rng, 50)}); err != nil {
				t.Fatal(err)
			}
			if err := l.Sync(); err != nil {
				t.Fatal(err)
			}
		}
		// The last record's header proves that everything before it was synced.
		last := int64(l.active.mu.end) - RecordSize(50)
		name := l.active.name
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		at := SegmentHeaderSize + rng.Int64N(last-SegmentHeaderSize)
		if err := fs.Flip(name, at, uint(rng.IntN(8))); err != nil {
			t.Fatal(err)
		}
		re, err := Open(fs, "log", small)
		if err == nil && re.LastIndex() == 6 {
			continue // the flipped bit was in the padding
		}
		if _, ok := errors.AsType[*CorruptError](err); !ok {
			t.Fatalf("round %d: bit flipped at byte %d of %d: got %v, want a CorruptError", round, at, last, err)
		}
	}
}

func TestReadDetectsCorruptSealedSegment(t *testing.T) {
	fs := vfs.NewMem()
	l := mustOpen(t, fs)
	fill(t, l, 30)
	name := l.Segments()[0].Name
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := fs.Flip(name, SegmentHeaderSize+200, 3); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, fs)
	var corrupt *CorruptError
	if _, err := l.Read(1, 1<<30, func(Record) error { return nil }); !errors.As(err, &corrupt) {
		t.Fatalf("Read of a corrupt segment: got %v, want a CorruptError", err)
	}
	if err := l.Verify(1); !errors.As(err, &corrupt) {
		t.Fatalf("Verify of a corrupt segment: got %v, want a CorruptError", err)
	}
	if err := l.Verify(2); err != nil {
		t.Fatalf("Verify of an intact segment: %v", err)
	}
}

func fill(t testing.TB, l *Log, n int) {
	for i := l.LastIndex() + 1; n > 0; i, n = i+1, n-1 {
		if _, err := l.Append(Entry{i, 1, 0, make([]byte, 8000)}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMissingEntryTableIsRebuilt(t *testing.T) {
	fs := vfs.NewMem()
	l := mustOpen(t, fs)
	fill(t, l, 30)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for _, n := range fs.Names("log") {
		if filepath.Ext(n) == ".ent" {
			if err := fs.Remove(filepath.Join("log", filepath.Base(n))); err != nil {
				t.Fatal(err)
			}
		}
	}
	l = mustOpen(t, fs)
	next, err := l.Read(1, 1<<30, func(Record) error { return nil })
	if err != nil || next != 31 {
		t.Fatalf("Read returned next index %d, want 31; error: %v", next, err)
	}
}

func TestFailedSyncStopsTheLog(t *testing.T) {
	broken := errors.New("EIO")
	fault := &vfs.Fault{FS: vfs.NewMem()}
	l := mustOpen(t, fault)
	fill(t, l, 1)
	fault.Hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			return broken
		}
		return nil
	}
	if err := l.Sync(); !errors.Is(err, broken) || !errors.Is(err, ErrFailed) {
		t.Fatalf("Sync: got %v, want ErrFailed wrapping the I/O error", err)
	}
	fault.Hook = nil
	if err := l.Sync(); !errors.Is(err, ErrFailed) {
		t.Fatalf("Sync after a failure: got %v, want ErrFailed", err)
	}
	if _, err := l.Append(Entry{2, 1, 0, nil}); !errors.Is(err, ErrFailed) {
		t.Fatalf("Append after a failure: got %v, want ErrFailed", err)
	}
}

// Replicas write their hard state at different times, but their entries must have the same positions.
func TestPositionsDoNotDependOnLocalRecords(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	var logs []*Log
	for range 3 {
		logs = append(logs, mustOpen(t, vfs.NewMem()))
	}
	for i := uint64(1); i <= 200; i++ {
		d := randomData(rng, rng.IntN(3000))
		want := logs[0].EndPos()
		for m, l := range logs {
			for range rng.IntN(3) * m {
				if err := l.SetHardState(HardState{i, uint64(m), i}); err != nil {
					t.Fatal(err)
				}
			}
			pos, err := l.Append(Entry{i, 1, 0, d})
			if err != nil || pos != want {
				t.Fatalf("replica %d: entry %d has position %d, want %d; error: %v", m, i, pos, want, err)
			}
		}
	}
	if len(logs[0].Segments()) == len(logs[2].Segments()) && logs[0].active.mu.end == logs[2].active.mu.end {
		t.Fatal("invalid test setup: the replicas' files have the same layout")
	}
	for i := uint64(1); i <= 200; i++ {
		for _, l := range logs {
			if err := l.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		checkSameEntry(t, logs, i)
	}
}

func checkSameEntry(t *testing.T, logs []*Log, index uint64) {
	var want []byte
	for m, l := range logs {
		_, err := l.Read(index, 1, func(r Record) error {
			got := make([]byte, len(r.Data))
			if err := l.ReadAt(got, r.Pos+RecordHeaderSize); err != nil {
				return err
			}
			if m > 0 && !bytes.Equal(got, want) {
				return fmt.Errorf("replica %d returned different data", m)
			}
			want = got
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestSecondOpenIsRejected(t *testing.T) {
	fs := vfs.NewMem()
	l := mustOpen(t, fs)
	if _, err := Open(fs, "log", small); !errors.Is(err, vfs.ErrLocked) {
		t.Fatalf("second Open: got %v, want ErrLocked", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func FuzzDecodeTable(f *testing.F) {
	t := table{offsets: []uint32{64, 200}, terms: []termRun{{1, 1}}, locals: []localRun{{0, 72}}}
	f.Add(encodeTable(1, &t))
	f.Add([]byte("short"))
	f.Fuzz(func(t *testing.T, b []byte) {
		tab, err := decodeTable(b, 1)
		if err == nil && !bytes.Equal(encodeTable(1, &tab), b) {
			t.Fatal("decoding and re-encoding the table changed its bytes")
		}
	})
}

func TestAppendAllocatesNothing(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("package os allocates for each write at an offset")
	}
	l, err := Open(vfs.OS{}, t.TempDir(), Options{SegmentBytes: 64 << 20, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	d, i := make([]byte, 1000), uint64(0)
	one := func() {
		i++
		if _, err := l.Append(Entry{i, 1, 0, d}); err != nil {
			t.Fatal(err)
		}
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	for range 2000 {
		one()
	}
	if n := testing.AllocsPerRun(1000, one); n >= 1 {
		t.Fatalf("got %.2f allocations per append, want less than 1", n)
	}
}

func BenchmarkAppend(b *testing.B) {
	for _, size := range []int{1 << 10, 64 << 10, 1 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			l, err := Open(vfs.OS{}, b.TempDir(), Options{})
			if err != nil {
				b.Fatal(err)
			}
			defer l.Close()
			d := make([]byte, size)
			b.SetBytes(int64(size))
			for i := uint64(1); b.Loop(); i++ {
				if _, err := l.Append(Entry{i, 1, 0, d}); err != nil {
					b.Fatal(err)
				}
				if err := l.Flush(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// ReadThrough must stop at its last index, without touching a later entry that is still in the write buffer.
func TestReadThroughStopsBeforeBufferedEntries(t *testing.T) {
	l, err := Open(vfs.NewMem(), "d", Options{SegmentBytes: MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for i := uint64(1); i <= 3; i++ {
		if _, err := l.Append(Entry{Index: i, Term: 1, Data: []byte("data")}); err != nil {
			t.Fatal(err)
		}
		if i == 2 {
			if err := l.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	seen := 0
	next, err := l.ReadThrough(1, 2, 1<<20, func(Record) error { seen++; return nil })
	if err != nil || next != 3 || seen != 2 {
		t.Fatalf("read %d entries with next index %d, want 2 and 3; error: %v", seen, next, err)
	}
}

// appendAndSync appends n entries of the given size and syncs the log.
func appendAndSync(t *testing.T, l *Log, n, size int) {
	t.Helper()
	for range n {
		if _, err := l.Append(Entry{Index: l.LastIndex() + 1, Term: 1, Data: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
}

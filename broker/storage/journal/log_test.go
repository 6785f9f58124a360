package journal

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func open(t testing.TB, fs vfs.FS, change func(*Options)) *Log {
	t.Helper()
	o := Options{FS: fs, Dir: "notes"}
	if change != nil {
		change(&o)
	}
	l, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func delivery(i int) Delivery {
	return Delivery{Topic: "orders", Group: "billing", Client: fmt.Sprint("client-", i%3), Addr: "127.0.0.1:4000",
		Language: "JAVA", Version: "V5_5_0", Protocol: "remoting", Subscription: "*", QueueID: int32(i % 4),
		From: int64(i), To: int64(i + 3), RequestedMicros: 1000 + int64(i), SentMicros: 1500 + int64(i),
		WaitedMicros: 7,
		Messages:     2, Filtered: 1, Skipped: []int64{int64(i + 1)}, Bytes: 999, Attempt: 1}
}

// readAll reads the journal starting at sequence number from. It returns the From offset of each delivery, the gaps
// and the next sequence number.
func readAll(t testing.TB, l *Log, from uint64) (offsets []int64, gaps []Gap, next uint64) {
	t.Helper()
	r := l.NewReader(from)
	defer r.Close()
	next, err := r.Read(1<<40, func(n *Record) error {
		if n.Kind == KindDelivery {
			offsets = append(offsets, n.Delivery.From)
		}
		return nil
	}, func(g Gap) error { gaps = append(gaps, g); return nil })
	if err != nil {
		t.Fatal(err)
	}
	return offsets, gaps, next
}

func TestRecordsRoundTrip(t *testing.T) {
	l := open(t, vfs.NewMem(), nil)
	d := delivery(5)
	times := EntryTimes{Index: 9, AppendedMicros: 100, SyncedMicros: 150, CommittedMicros: 100, AckedMicros: 0,
		Slowest: 3}
	h := Event{AtMicros: 4, Kind: "connect", Client: "c", Addr: "a", Text: "t", Count: 2,
		Detail: map[string]string{"k": "v"}}
	l.AddDelivery(&d)
	l.AddEntryTimes(times)
	l.AddEvent(&h)
	l.Flush()
	r := l.NewReader(1)
	defer r.Close()
	var got []Kind
	_, err := r.Read(1<<20, func(n *Record) error {
		got = append(got, n.Kind)
		switch n.Kind {
		case KindDelivery:
			if !reflect.DeepEqual(n.Delivery, d) {
				t.Errorf("delivery %+v, want %+v", n.Delivery, d)
			}
		case KindEntryTimes:
			if n.Times != times {
				t.Errorf("times %+v, want %+v", n.Times, times)
			}
		case KindEvent:
			if !reflect.DeepEqual(n.Event, h) {
				t.Errorf("event %+v, want %+v", n.Event, h)
			}
		}
		return nil
	}, func(g Gap) error { return fmt.Errorf("gap %v", g) })
	if err != nil || !reflect.DeepEqual(got, []Kind{KindDelivery, KindEntryTimes, KindEvent}) {
		t.Fatalf("got kinds %v, want a delivery, entry times and an event; error: %v", got, err)
	}
}

func TestUnflushedRecordsAreNotRead(t *testing.T) {
	l := open(t, vfs.NewMem(), nil)
	d := delivery(1)
	l.AddDelivery(&d)
	if offsets, _, _ := readAll(t, l, 1); len(offsets) != 0 {
		t.Fatalf("got deliveries %v before Flush, want none", offsets)
	}
	l.Flush()
	if offsets, _, _ := readAll(t, l, 1); len(offsets) != 1 {
		t.Fatalf("got deliveries %v after Flush, want one", offsets)
	}
}

func TestAddDeliveryDoesNotAllocate(t *testing.T) {
	l := open(t, vfs.NewMem(), nil)
	d := delivery(1)
	for range 100 {
		l.AddDelivery(&d)
	}
	l.Flush()
	l.pending = make([]byte, 0, 1<<20)
	if n := testing.AllocsPerRun(1000, func() { l.AddDelivery(&d) }); n != 0 {
		t.Fatalf("got %v allocations per delivery, want 0", n)
	}
}

func TestReadResumesAcrossRotationsAndRestarts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fs := vfs.NewMem()
		small := func(o *Options) { o.FS, o.Dir, o.FileBytes = fs, "notes", 700 }
		o := Options{}
		small(&o)
		l, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		added, flushed, next := 0, 0, uint64(1)
		var got []int64
		read := func(bytes int) {
			r := l.NewReader(next)
			defer r.Close()
			before := next
			var err error
			next, err = r.Read(bytes, func(n *Record) error {
				if n.Kind == KindDelivery {
					got = append(got, n.Delivery.From)
				}
				return nil
			}, func(g Gap) error { return fmt.Errorf("gap %v", g) })
			if err != nil {
				t.Fatal(err)
			}
			if next == before && before < l.Flushed() {
				t.Fatalf("reading %d bytes from record %d made no progress, although records up to %d are flushed",
					bytes, before,
					l.Flushed())
			}
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 5).Draw(t, "step") {
			case 0:
				l.Flush()
				flushed = added
			case 1:
				read(rapid.IntRange(1, 500).Draw(t, "bytes"))
			case 2: // simulate a kill, which loses the unflushed records
				l, err = Open(o)
				if err != nil {
					t.Fatal(err)
				}
				added = flushed
			default:
				d := delivery(added)
				l.AddDelivery(&d)
				added++
			}
		}
		l.Flush()
		read(1 << 30)
		if len(got) != added {
			t.Fatalf("read %d deliveries, want %d", len(got), added)
		}
		for i, from := range got {
			if from != int64(i) {
				t.Fatalf("deliveries out of order: number %d has offset %d", i, from)
			}
		}
	})
}

func TestTornTailLosesOnlyTheLastRecord(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, nil)
	for i := range 10 {
		d := delivery(i)
		l.AddDelivery(&d)
	}
	l.Flush()
	f, _ := fs.Open("notes/" + fileName(1))
	size, _ := f.Size()
	if err := f.Truncate(size - 3); err != nil {
		t.Fatal(err)
	}
	l = open(t, fs, nil)
	d := delivery(100)
	l.AddDelivery(&d)
	l.Flush()
	offsets, gaps, _ := readAll(t, l, 1)
	if len(offsets) != 10 || offsets[8] != 8 || offsets[9] != 100 || len(gaps) != 1 || gaps[0].To != gaps[0].From+1 {
		t.Fatalf("got offsets %v and gaps %v, want 0 to 8, a gap of one record, and 100", offsets, gaps)
	}
}

func TestCorruptionIsReportedAsGap(t *testing.T) {
	fs := vfs.NewMem()
	l := open(t, fs, func(o *Options) { o.FileBytes = 600 })
	for i := range 40 {
		d := delivery(i)
		l.AddDelivery(&d)
		l.Flush()
	}
	if err := fs.Flip("notes/"+fileName(1), 250, 3); err != nil {
		t.Fatal(err)
	}
	offsets, gaps, next := readAll(t, l, 1)
	if len(gaps) != 1 || gaps[0].To != l.files[1].base || offsets[len(offsets)-1] != 39 || next != l.Flushed() {
		t.Fatalf("got offsets %v, gaps %v and next %d, want one gap that ends at the second file", offsets, gaps, next)
	}
}

func TestSizeLimitDropsOldestRecords(t *testing.T) {
	l := open(t, vfs.NewMem(), func(o *Options) { o.FileBytes, o.TotalBytes = 1000, 3000 })
	for i := range 400 {
		d := delivery(i)
		l.AddDelivery(&d)
		l.Flush()
	}
	s := l.Stats()
	offsets, gaps, _ := readAll(t, l, 1)
	if s.Bytes > 4100 || s.Lost == 0 || len(gaps) != 1 || gaps[0] != (Gap{1, s.First}) || s.Lost != s.First-1 {
		t.Fatalf("got stats %+v and gaps %v, want one gap that matches the lost count", s, gaps)
	}
	if offsets[len(offsets)-1] != 399 {
		t.Fatalf("last offset = %d, want 399", offsets[len(offsets)-1])
	}
}

// fullDisk fails writes while full is set.
type fullDisk struct {
	vfs.FS
	full bool
}

type fullFile struct {
	vfs.File
	d *fullDisk
}

var errFull = errors.New("disk full")

func (d *fullDisk) Create(name string) (vfs.File, error) {
	if d.full {
		return nil, errFull
	}
	f, err := d.FS.Create(name)
	return fullFile{f, d}, err
}

func (f fullFile) WriteAt(p []byte, at int64) (int, error) {
	if f.d.full {
		return 0, errFull
	}
	return f.File.WriteAt(p, at)
}

func TestRecordingResumesAfterFullDisk(t *testing.T) {
	disk := &fullDisk{FS: vfs.NewMem()}
	l := open(t, disk, nil)
	for i := range 30 {
		disk.full = i >= 10 && i < 20
		d := delivery(i)
		l.AddDelivery(&d)
		l.Flush()
	}
	offsets, gaps, _ := readAll(t, l, 1)
	if len(gaps) != 1 || l.Stats().Lost != gaps[0].To-gaps[0].From || !errors.Is(l.Stats().Err, errFull) {
		t.Fatalf("got gaps %v and stats %+v, want one gap that matches the lost count", gaps, l.Stats())
	}
	if offsets[0] != 0 || offsets[len(offsets)-1] != 29 || len(offsets) < 19 {
		t.Fatalf("got offsets %v, want those added before and after the disk was full", offsets)
	}
}

func TestDropBeforeKeepsTheFileThatHoldsSeq(t *testing.T) {
	l := open(t, vfs.NewMem(), func(o *Options) { o.FileBytes = 600 })
	for i := range 60 {
		d := delivery(i)
		l.AddDelivery(&d)
		l.Flush()
	}
	seq := l.files[3].base + 1
	l.DropBefore(seq)
	if l.First() > seq || l.First() != l.files[0].base || l.files[1].base <= seq {
		t.Fatalf("First() = %d after DropBefore(%d)", l.First(), seq)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte{2, 0, 0, 0})
	f.Add([]byte{3, 1, 1, 1})
	f.Fuzz(func(t *testing.T, rec []byte) {
		if len(rec) == 0 {
			return
		}
		r := Reader{strings: []string{"a"}}
		r.decode(rec)
	})
}

// On a real file system, flushed records are readable immediately and after a restart. A killed process leaves
// trailing zeros in its file, whereas Close truncates them.
func TestRealFileSystem(t *testing.T) {
	dir := t.TempDir()
	var want []int64
	for run := range 4 {
		l := open(t, vfs.OS{}, func(o *Options) { o.Dir, o.FileBytes = dir, 40_000 })
		for range 1500 {
			d := delivery(len(want))
			want = append(want, d.From)
			l.AddDelivery(&d)
			l.Flush()
		}
		offsets, gaps, next := readAll(t, l, 1)
		if !slices.Equal(offsets, want) || len(gaps) > 0 || next != l.Flushed() {
			t.Fatalf("run %d: got %d deliveries, want %d; gaps %v; next = %d, want %d",
				run, len(offsets), len(want), gaps, next,
				l.Flushed())
		}
		last := l.files[len(l.files)-1]
		for _, f := range l.files[:len(l.files)-1] {
			if run < 2 && fileSize(t, dir, f.base) != f.size {
				t.Fatalf("file %d has %d bytes, want %d", f.base, fileSize(t, dir, f.base), f.size)
			}
		}
		if run%2 == 1 {
			t.Cleanup(func() { _ = l.Close() }) // Windows cannot delete a directory with open files
			continue                            // simulate a kill by not closing the journal
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if size := fileSize(t, dir, last.base); size != last.size {
			t.Fatalf("closed file has %d bytes, want %d", size, last.size)
		}
	}
}

func fileSize(t *testing.T, dir string, base uint64) int64 {
	t.Helper()
	f, err := vfs.OS{}.OpenRead(filepath.Join(dir, fileName(base)))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	return size
}

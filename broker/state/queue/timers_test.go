package queue

import (
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// sealedIndex returns an index with one sealed segment that has 1000 rows and keys and n parked messages. It also
// returns the sorted timer entries.
func sealedIndex(t *testing.T, fs *vfs.Mem, n int) (*Index, []timer.Entry) {
	t.Helper()
	x := New(fs, "data", slog.New(slog.DiscardHandler))
	w, r := x.Writer(1), rand.New(rand.NewPCG(1, 1))
	topic := x.Topic("orders", 0)
	var open timer.OpenRun
	for i := range int64(1000) {
		if err := w.Add(topic.Queue(int32(i%3)), i/3, Row{Pos: i * 100, Size: 90, Millis: i}); err != nil {
			t.Fatal(err)
		}
		w.AddKey(topic, []byte{byte(i), byte(i >> 8)}, i*100)
	}
	for i := range int64(n) {
		if err := open.Add(timer.Entry{Due: 1 + r.Int64N(100), Pos: i, Key: r.Uint64(), Size: r.Uint32(),
			Sum: r.Uint32()}); err != nil {
			t.Fatal(err)
		}
	}
	w.SetTimers(&open)
	if err := x.Seal(1); err != nil {
		t.Fatal(err)
	}
	return x, open.Sorted()
}

func load(fs vfs.FS, fired timer.Cursor) (*Index, error) {
	x := New(fs, "data", slog.New(slog.DiscardHandler))
	return x, x.Load(1, fired, func(string) (int64, bool) { return 0, true })
}

func readAllTimers(t *testing.T, r timer.Run) (entries []timer.Entry) {
	t.Helper()
	for i, fence := range r.Fences() {
		before := len(entries)
		var err error
		entries, err = r.Read(entries, i)
		if err != nil {
			t.Fatal(err)
		}
		if entries[before].Cursor() != fence {
			t.Errorf("block %d starts with %v, but its fence is %v", i, entries[before].Cursor(), fence)
		}
	}
	if last := entries[len(entries)-1].Cursor(); last != r.Last() || len(entries) != r.Len() {
		t.Errorf("read %d entries ending at %v, want %d ending at %v", len(entries), last, r.Len(), r.Last())
	}
	return entries
}

func TestSidecarTimersRoundTrip(t *testing.T) {
	for _, n := range []int{1, 255, 256, 257, 1000} {
		fs := vfs.NewMem()
		x, want := sealedIndex(t, fs, n)
		if got := readAllTimers(t, x.Timers(1)); !slices.Equal(got, want) {
			t.Errorf("%d timers: wrong entries after Seal: %v", n, got)
		}
		x, err := load(fs, timer.Cursor{})
		if err != nil {
			t.Fatal(err)
		}
		if got := readAllTimers(t, x.Timers(1)); !slices.Equal(got, want) {
			t.Errorf("%d timers: wrong entries after Load: %v", n, got)
		}
		rows, err := x.Topic("orders", 0).Queue(0).Rows(nil, 300, 10)
		if err != nil || len(rows) != 10 || rows[0].Pos != 90_000 {
			t.Errorf("Rows = %v, %v, want 10 rows starting at position 90000", rows, err)
		}
		found := 0
		if err := x.Find("orders", string([]byte{7, 1}), 10,
			func(pos int64) (bool, bool) { found++; return pos == 26_300, true }); err != nil || found != 1 {
			t.Errorf("found %d keys, want 1; error: %v", found, err)
		}
	}
}

// A sidecar without parked messages has no timer section, so its format is the same as in versions without timers.
func TestSidecarWithoutTimers(t *testing.T) {
	fs := vfs.NewMem()
	x, _ := sealedIndex(t, fs, 0)
	if x.Timers(1) != nil || x.Timers(2) != nil {
		t.Error("Timers returned a run, want nil")
	}
	if x, err := load(fs, timer.Cursor{}); err != nil || x.Timers(1) != nil {
		t.Errorf("Load failed or found timers: %v", err)
	}
	size := sidecarHeader + 1000*(rowBytes+keyBytes) + 3*(2+len("orders")+44)
	if got := sidecarBytes(t, fs); len(got) != size || !slices.Equal(got[36:40], make([]byte, 4)) {
		t.Errorf("the sidecar has %d bytes, want %d and a timer count of 0", len(got), size)
	}
}

func sidecarBytes(t *testing.T, fs vfs.FS) []byte {
	t.Helper()
	b, err := vfs.ReadFile(fs, filepath.Join("data", "000000000001.idx"), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Load detects corruption anywhere in the timer section or in the header's timer count. It skips only blocks whose
// entries have all been fired.
func TestCorruptTimersAreDetected(t *testing.T) {
	fs := vfs.NewMem()
	_, entries := sealedIndex(t, fs, 600)
	name, from := filepath.Join("data", "000000000001.idx"), int64(sidecarHeader+1000*rowBytes)
	offsets := []int64{36, 37, 38, 39}
	for at := from; at < from+timersSize(600); at += 7 {
		offsets = append(offsets, at)
	}
	for _, at := range offsets {
		if err := fs.Flip(name, at, 3); err != nil {
			t.Fatal(err)
		}
		if _, err := load(fs, timer.Cursor{}); !errors.Is(err, ErrSidecar) {
			t.Fatalf("bit flipped in byte %d: got %v, want ErrSidecar", at, err)
		}
		if _, err := load(fs, entries[599].Cursor()); (at < 40 || at >= from+600*timerBytes) != errors.Is(err,
			ErrSidecar) {
			t.Fatalf("bit flipped in byte %d after all timers fired: unexpected result %v", at, err)
		}
		if err := fs.Flip(name, at, 3); err != nil {
			t.Fatal(err)
		}
	}
	x, err := load(fs, timer.Cursor{})
	if err != nil {
		t.Fatal(err)
	}
	if err := fs.Flip(name, from+256*timerBytes, 3); err != nil {
		t.Fatal(err)
	}
	if _, err := x.Timers(1).Read(nil, 0); err != nil {
		t.Error(err)
	}
	if _, err := x.Timers(1).Read(nil, 1); !errors.Is(err, ErrSidecar) || !strings.Contains(err.Error(), "block 1") {
		t.Errorf("block corrupted after Load: got %v, want ErrSidecar for block 1", err)
	}
}

// bytesFile is a file in memory.
type bytesFile struct {
	vfs.File
	b []byte
}

func (f *bytesFile) Size() (int64, error) { return int64(len(f.b)), nil }

func (f *bytesFile) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off > int64(len(f.b)) {
		return 0, io.EOF
	}
	n := copy(p, f.b[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// FuzzSidecar checks that no file causes a panic, and that reading a timer block can fail only with ErrSidecar.
func FuzzSidecar(f *testing.F) {
	for _, n := range []int{0, 3, 300} {
		x := New(vfs.NewMem(), "data", slog.New(slog.DiscardHandler))
		w := x.Writer(1)
		topic := x.Topic("t", 0)
		var open timer.OpenRun
		for i := range int64(n) {
			if err := errors.Join(open.Add(timer.Entry{Due: 100 - i%7, Pos: i}),
				w.Add(topic.Queue(0), i, Row{Pos: i})); err != nil {
				f.Fatal(err)
			}
			w.AddKey(topic, []byte("k"), i)
		}
		w.SetTimers(&open)
		b, _ := new(sidecarEncoder).encode(w.seg)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := readSidecar(&bytesFile{b: b}, 1, &directories{})
		if err != nil {
			return
		}
		_, _ = s.find(1)
		if s.timers == nil {
			return
		}
		for i := range s.timers.fences {
			if _, err := s.timers.Read(nil, i); err != nil && !errors.Is(err, ErrSidecar) {
				t.Fatal(err)
			}
		}
	})
}

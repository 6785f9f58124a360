package tiered

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/objects/objectstest"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// faulty is a store that can be away, or give other bytes.
type faulty struct {
	objects.Store
	fault func(op string) error
	wrong bool
}

func (s *faulty) ask(op string) error {
	if s.fault == nil {
		return nil
	}
	return s.fault(op)
}

func (s *faulty) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return errors.Join(s.ask("put"), s.Store.Put(ctx, name, r, size), s.ask("put"))
}

func (s *faulty) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	if err := s.ask("get"); err != nil {
		return nil, err
	}
	r, err := s.Store.Get(ctx, name, from, size)
	if err != nil || !s.wrong {
		return r, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	b[len(b)/2] ^= 1
	return io.NopCloser(bytes.NewReader(b)), err
}

// written is a log of several segments, on a disk.
type written struct {
	disk  *vfs.Mem
	store *faulty
	n     int // entries
}

func body(i int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%06d ", i), 200) }

func (w *written) fs() *FS {
	return New(Options{Disk: w.disk, Dir: "log", Store: w.store, Into: "c/broker-a/1"})
}

func newWritten(t *testing.T, n int) *written {
	t.Helper()
	w := &written{disk: vfs.NewMem(), n: n}
	w.store = &faulty{Store: objects.NewFolder(vfs.NewMem(), "store")}
	l := w.open(t, w.disk)
	defer l.Close()
	for i := 1; i <= w.n; i++ {
		if _, err := l.Append(seglog.Entry{Index: uint64(i), Term: 1, Data: body(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *written) open(t *testing.T, fs vfs.FS) *seglog.Log {
	t.Helper()
	l, err := seglog.Open(fs, "log", seglog.Options{SegmentBytes: seglog.SegmentBytesMin, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// whole reads all entries and compares them.
func (w *written) whole(t *testing.T, l *seglog.Log) {
	t.Helper()
	next, err := l.Read(l.FirstIndex(), 1<<30, func(r seglog.Record) error {
		if !bytes.Equal(r.Data, body(int(r.Index))) {
			return fmt.Errorf("entry %d differs", r.Index)
		}
		got := make([]byte, len(r.Data))
		err := l.ReadAt(got, r.Pos+seglog.RecordHeaderSize)
		if err == nil && !bytes.Equal(got, r.Data) {
			err = fmt.Errorf("position %d differs", r.Pos)
		}
		return err
	})
	if err != nil || int(next) != w.n+1 {
		t.Fatalf("read up to entry %d of %d: %v", next-1, w.n, err)
	}
}

// moveAll moves what is sealed, and gives how many segments that are.
func moveAll(fs *FS, l *seglog.Log) (n int, err error) {
	for _, s := range l.Segments() {
		if !s.Sealed || s.Elsewhere {
			continue
		}
		end, err := l.SegmentEnd(s.Seq)
		if err == nil {
			err = fs.Move(context.Background(), s.Name, end)
		}
		if err == nil {
			err = l.Reopen(s.Seq)
		}
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func TestSegmentsAreReadWhereTheyAre(t *testing.T) {
	w := newWritten(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	w.whole(t, l)
	n, err := moveAll(fs, l)
	if err != nil || n < 5 {
		t.Fatalf("%d segments moved: %v", n, err)
	}
	for _, s := range l.Segments() {
		if s.Elsewhere != s.Sealed || l.Elsewhere(s.FirstPos) != s.Sealed {
			t.Errorf("segment %d: sealed %t, elsewhere %t", s.Seq, s.Sealed, s.Elsewhere)
		}
		if err := l.Verify(s.Seq); err != nil {
			t.Error(err)
		}
	}
	w.whole(t, l)
	names, _ := w.disk.List("log")
	if left := slices.DeleteFunc(names, func(n string) bool { return !strings.HasSuffix(n, ".seg") }); len(left) != 1 {
		t.Errorf("on the disk are %v", left)
	}
	_ = l.Close()
	l = w.open(t, fs) // a start reads no object
	w.whole(t, l)
	if _, err := l.DropBefore(l.Segments()[3].FirstIndex); err != nil {
		t.Fatal(err)
	}
	w.whole(t, l)
	awaitObjects(t, w.store, n-3)
	_ = l.Close()
	w.whole(t, w.open(t, fs))
}

func awaitObjects(t *testing.T, s objects.Store, want int) {
	t.Helper()
	var got []objects.Object
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
		got, _ = s.List(context.Background(), "c/broker-a/1")
		if len(got) == want {
			return
		}
	}
	t.Fatalf("the store has %v, expected %d objects", got, want)
}

// TestACrashLosesNoSegment: power is lost, or the process dies, at each step of the disk and of the store.
func TestACrashLosesNoSegment(t *testing.T) {
	for step := 0; ; step++ {
		w := newWritten(t, 100)
		steps, died := 0, errors.New("the process has died")
		fault := &vfs.Fault{FS: w.disk, Hook: func(vfs.Op, string) error {
			steps++
			if steps > step {
				return died
			}
			return nil
		}}
		w.store.fault = func(string) error { return fault.Hook("", "") }
		fs := New(Options{Disk: fault, Dir: "other", Store: w.store, Into: "c/broker-a/1"}) // nothing to delete there
		l, err := seglog.Open(fs, "log", seglog.Options{SegmentBytes: seglog.SegmentBytesMin, Foreground: true})
		if err == nil {
			_, err = moveAll(fs, l)
		}
		_ = fs.Close()
		if err == nil {
			if step < 20 {
				t.Fatalf("%d steps", step)
			}
			return
		}
		w.store.fault = nil
		for name, disk := range map[string]*vfs.Mem{"killed": w.disk.Kill(),
			"lost power": w.disk.Crash(rand.New(rand.NewPCG(uint64(step), 1)))} {
			after := *w
			after.disk = disk
			again := after.fs()
			l := after.open(t, again)
			after.whole(t, l)
			if _, err := moveAll(again, l); err != nil {
				t.Fatalf("%s at step %d, then: %v", name, step, err)
			}
			after.whole(t, l)
			_ = again.Close()
			if t.Failed() {
				t.Fatalf("%s at step %d", name, step)
			}
		}
	}
}

// TestAStoreThatIsWrong: what it gives is never taken for the segment's bytes, nor for damage of the log.
func TestAStoreThatIsWrong(t *testing.T) {
	w := newWritten(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	w.store.wrong = true
	if n, err := moveAll(fs, l); n != 0 || err == nil || !strings.Contains(err.Error(), "other bytes than were put") {
		t.Fatalf("%d segments moved: %v", n, err)
	}
	w.whole(t, l)
	w.store.wrong = false
	if _, err := moveAll(fs, l); err != nil {
		t.Fatal(err)
	}
	reads := func() error {
		_, err := l.Read(1, 1, func(seglog.Record) error { return nil })
		return err
	}
	w.store.wrong = true
	damage := new(seglog.CorruptError)
	if err := reads(); err == nil || errors.As(err, &damage) || !strings.Contains(err.Error(),
		"not what was put there") {
		t.Errorf("wrong bytes: %v", err)
	}
	w.store.wrong = false
	w.store.fault = func(string) error { return errors.New("no route to host") }
	if err := reads(); err == nil || errors.As(err, &damage) || !strings.Contains(err.Error(), "no route to host") {
		t.Errorf("a store that is away: %v", err)
	}
	w.store.fault = nil
	w.whole(t, l) // an error is not remembered
}

// TestAStoreThatIsNotMounted: an empty folder is in its place, and takes no segment.
func TestAStoreThatIsNotMounted(t *testing.T) {
	w := newWritten(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	first := l.Segments()[0]
	end, _ := l.SegmentEnd(first.Seq)
	if err := fs.Move(context.Background(), first.Name, end); err != nil {
		t.Fatal(err)
	}
	mounted := w.store.Store
	w.store.Store = objects.NewFolder(vfs.NewMem(), "store")
	if n, err := moveAll(fs, l); n != 0 || !errors.Is(err, ErrNotTheStore) {
		t.Fatalf("%d segments went into an empty folder: %v", n, err)
	}
	w.store.Store = mounted
	if _, err := moveAll(fs, l); err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	w.whole(t, w.open(t, fs))
}

func TestAnExpiredMarkIsStoredAgain(t *testing.T) {
	w := newWritten(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	first := l.Segments()[0]
	end, _ := l.SegmentEnd(first.Seq)
	if err := fs.Move(t.Context(), first.Name, end); err != nil {
		t.Fatal(err)
	}
	mark, err := vfs.ReadFile(w.disk, "log/"+markFile, maxMarkBytes)
	if err == nil {
		err = w.store.Delete(t.Context(), fs.mark(mark))
	}
	if err != nil {
		t.Fatal(err)
	}
	if n, err := moveAll(fs, l); n == 0 || err != nil {
		t.Fatalf("%d segments were offloaded: %v", n, err)
	}
	if _, err := objects.Read(t.Context(), w.store, fs.mark(mark), maxMarkBytes); err != nil {
		t.Error(err)
	}
}

// TestASegmentThatBecameAnotherStays: another member's segments were installed while one was copied.
func TestASegmentThatBecameAnotherStays(t *testing.T) {
	w, other := newWritten(t, 300), newWritten(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	s := l.Segments()[0]
	end, _ := l.SegmentEnd(s.Seq)
	b, err := vfs.ReadFile(other.disk, s.Name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	w.store.fault = func(op string) error {
		if op == "get" {
			return vfs.WriteFileAtomic(w.disk, s.Name, b)
		}
		return nil
	}
	if err := fs.Move(context.Background(), s.Name, end); !errors.Is(err, ErrChanged) {
		t.Fatal(err)
	}
	if now, err := vfs.ReadFile(w.disk, s.Name, 1<<20); err != nil || !bytes.Equal(now, b) {
		t.Errorf("the other segment is not there any more: %v", err)
	}
	awaitObjects(t, w.store, 0)
}

// TestOverS3 does the same with a server.
func TestOverS3(t *testing.T) {
	s := objectstest.New(t)
	store, err := objects.Open("s3://"+objectstest.Bucket+"/logs", objects.S3{})
	if err != nil {
		t.Fatal(err)
	}
	w := newWritten(t, 300)
	w.store.Store = store
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	n, err := moveAll(fs, l)
	if err != nil {
		t.Fatal(err)
	}
	w.whole(t, l)
	if names := s.Names(); len(names) != n+1 /* the mark */ || filepath.Dir(names[0]) != "logs/c/broker-a/1" {
		t.Errorf("%d segments moved, objects %v", n, names)
	}
}

package tiered

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/objects/objectstest"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// faultyStore is a store that can fail requests or return corrupt data.
type faultyStore struct {
	objects.Store
	fault   func(op string) error
	corrupt bool
}

func (s *faultyStore) inject(op string) error {
	if s.fault == nil {
		return nil
	}
	return s.fault(op)
}

func (s *faultyStore) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return errors.Join(s.inject("put"), s.Store.Put(ctx, name, r, size), s.inject("put"))
}

func (s *faultyStore) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	if err := s.inject("get"); err != nil {
		return nil, err
	}
	r, err := s.Store.Get(ctx, name, from, size)
	if err != nil || !s.corrupt {
		return r, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	b[len(b)/2] ^= 1
	return io.NopCloser(bytes.NewReader(b)), err
}

// fixture is a log of several segments on an in-memory disk, and a store to offload them to.
type fixture struct {
	disk  *vfs.Mem
	store *faultyStore
	n     int // number of entries
}

func body(i int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%06d ", i), 200) }

func (w *fixture) fs() *FS {
	return New(Options{Disk: w.disk, Dir: "log", Store: w.store, Prefix: "c/broker-a/1"})
}

func newFixture(t *testing.T, n int) *fixture {
	t.Helper()
	w := &fixture{disk: vfs.NewMem(), n: n}
	w.store = &faultyStore{Store: objects.NewDirStore(vfs.NewMem(), "store")}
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

func (w *fixture) open(t *testing.T, fs vfs.FS) *seglog.Log {
	t.Helper()
	l, err := seglog.Open(fs, "log", seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// checkEntries reads every entry by index and by position, and compares it with the data that was appended.
func (w *fixture) checkEntries(t *testing.T, l *seglog.Log) {
	t.Helper()
	next, err := l.Read(l.FirstIndex(), 1<<30, func(r seglog.Record) error {
		if !bytes.Equal(r.Data, body(int(r.Index))) {
			return fmt.Errorf("entry %d has the wrong data", r.Index)
		}
		got := make([]byte, len(r.Data))
		err := l.ReadAt(got, r.Pos+seglog.RecordHeaderSize)
		if err == nil && !bytes.Equal(got, r.Data) {
			err = fmt.Errorf("wrong data at position %d", r.Pos)
		}
		return err
	})
	if err != nil || int(next) != w.n+1 {
		t.Fatalf("read up to entry %d of %d: %v", next-1, w.n, err)
	}
}

// offloadAll offloads every sealed segment that is still on disk and returns how many it offloaded.
func offloadAll(fs *FS, l *seglog.Log) (n int, err error) {
	for _, s := range l.Segments() {
		if !s.Sealed || s.Offloaded {
			continue
		}
		end, err := l.SegmentEnd(s.Seq)
		if err == nil {
			err = fs.Offload(context.Background(), s.Name, end)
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

func TestReadOffloadedSegments(t *testing.T) {
	w := newFixture(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	w.checkEntries(t, l)
	n, err := offloadAll(fs, l)
	if err != nil || n < 5 {
		t.Fatalf("offloaded %d segments, want at least 5; error: %v", n, err)
	}
	for _, s := range l.Segments() {
		if s.Offloaded != s.Sealed || l.Offloaded(s.FirstPos) != s.Sealed {
			t.Errorf("segment %d: sealed = %t, offloaded = %t, want them to be equal", s.Seq, s.Sealed, s.Offloaded)
		}
		if err := l.Verify(s.Seq); err != nil {
			t.Error(err)
		}
	}
	w.checkEntries(t, l)
	names, _ := w.disk.List("log")
	if left := slices.DeleteFunc(names, func(n string) bool { return !strings.HasSuffix(n, ".seg") }); len(left) != 1 {
		t.Errorf("segments on disk = %v, want only the active one", left)
	}
	_ = l.Close()
	l = w.open(t, fs) // reopen the log with its segments offloaded
	w.checkEntries(t, l)
	if _, err := l.DropBefore(l.Segments()[3].FirstIndex); err != nil {
		t.Fatal(err)
	}
	w.checkEntries(t, l)
	awaitObjects(t, w.store, n-3)
	_ = l.Close()
	w.checkEntries(t, w.open(t, fs))
}

func awaitObjects(t *testing.T, s objects.Store, want int) {
	t.Helper()
	var got []objects.Object
	for end := time.Now().Add(testenv.Timeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		got, _ = s.List(context.Background(), "c/broker-a/1")
		if len(got) == want {
			return
		}
	}
	t.Fatalf("store has objects %v, want %d of them", got, want)
}

// The process is killed, or the power fails, at each disk and store operation of an offload in turn.
func TestCrashDuringOffloadLosesNoSegment(t *testing.T) {
	for step := 0; ; step++ {
		w := newFixture(t, 100)
		steps, died := 0, errors.New("simulated crash")
		fault := &vfs.Fault{FS: w.disk, Hook: func(vfs.Op, string) error {
			steps++
			if steps > step {
				return died
			}
			return nil
		}}
		w.store.fault = func(string) error { return fault.Hook("", "") }
		// Dir names an unused directory, which keeps the background deleter idle.
		fs := New(Options{Disk: fault, Dir: "other", Store: w.store, Prefix: "c/broker-a/1"})
		l, err := seglog.Open(fs, "log", seglog.Options{SegmentBytes: seglog.MinSegmentBytes, Foreground: true})
		if err == nil {
			_, err = offloadAll(fs, l)
		}
		_ = fs.Close()
		if err == nil {
			if step < 20 {
				t.Fatalf("offloading took only %d steps, want at least 20", step)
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
			after.checkEntries(t, l)
			if _, err := offloadAll(again, l); err != nil {
				t.Fatalf("%s at step %d: offloading after the restart failed: %v", name, step, err)
			}
			after.checkEntries(t, l)
			_ = again.Close()
			if t.Failed() {
				t.Fatalf("%s at step %d", name, step)
			}
		}
	}
}

// Corrupt data from the store must be reported as a read error. It must neither be returned to the caller nor be
// mistaken for corruption of the log.
func TestFaultyStore(t *testing.T) {
	w := newFixture(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	w.store.corrupt = true
	if n, err := offloadAll(fs, l); n != 0 || err == nil || !strings.Contains(err.Error(), "does not match the uploaded data") {
		t.Fatalf("offloaded %d segments with error %v, want none and a verification error", n, err)
	}
	w.checkEntries(t, l)
	w.store.corrupt = false
	if _, err := offloadAll(fs, l); err != nil {
		t.Fatal(err)
	}
	reads := func() error {
		_, err := l.Read(1, 1, func(seglog.Record) error { return nil })
		return err
	}
	w.store.corrupt = true
	damage := new(seglog.CorruptError)
	if err := reads(); err == nil || errors.As(err, &damage) || !strings.Contains(err.Error(),
		"checksum mismatch") {
		t.Errorf("read from a corrupt store: got %v, want a checksum error that is not a CorruptError", err)
	}
	w.store.corrupt = false
	w.store.fault = func(string) error { return errors.New("no route to host") }
	if err := reads(); err == nil || errors.As(err, &damage) || !strings.Contains(err.Error(), "no route to host") {
		t.Errorf("read from an unreachable store: got %v, want the network error", err)
	}
	w.store.fault = nil
	w.checkEntries(t, l) // failed reads are not cached
}

// An unmounted disk looks like an empty directory. No segment may be offloaded to it.
func TestUnmountedStoreIsRejected(t *testing.T) {
	w := newFixture(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	first := l.Segments()[0]
	end, _ := l.SegmentEnd(first.Seq)
	if err := fs.Offload(context.Background(), first.Name, end); err != nil {
		t.Fatal(err)
	}
	mounted := w.store.Store
	w.store.Store = objects.NewDirStore(vfs.NewMem(), "store")
	if n, err := offloadAll(fs, l); n != 0 || !errors.Is(err, ErrWrongStore) {
		t.Fatalf("offloaded %d segments to an empty directory with error %v, want none and ErrWrongStore", n, err)
	}
	w.store.Store = mounted
	if _, err := offloadAll(fs, l); err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	w.checkEntries(t, w.open(t, fs))
}

func TestExpiredMarkIsRestored(t *testing.T) {
	w := newFixture(t, 300)
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	first := l.Segments()[0]
	end, _ := l.SegmentEnd(first.Seq)
	if err := fs.Offload(t.Context(), first.Name, end); err != nil {
		t.Fatal(err)
	}
	mark, err := vfs.ReadFile(w.disk, "log/"+markFile, maxMarkBytes)
	if err == nil {
		err = w.store.Delete(t.Context(), fs.markName(mark))
	}
	if err != nil {
		t.Fatal(err)
	}
	if n, err := offloadAll(fs, l); n == 0 || err != nil {
		t.Fatalf("offloaded %d segments, want at least one; error: %v", n, err)
	}
	if _, err := objects.Read(t.Context(), w.store, fs.markName(mark), maxMarkBytes); err != nil {
		t.Error(err)
	}
}

// If another replica's segment is installed under the same name during an upload, the new file stays on disk and the
// uploaded object is deleted.
func TestSegmentReplacedDuringUpload(t *testing.T) {
	w, other := newFixture(t, 300), newFixture(t, 300)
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
	if err := fs.Offload(context.Background(), s.Name, end); !errors.Is(err, ErrSegmentChanged) {
		t.Fatal(err)
	}
	if now, err := vfs.ReadFile(w.disk, s.Name, 1<<20); err != nil || !bytes.Equal(now, b) {
		t.Errorf("the newly installed segment was removed or changed: %v", err)
	}
	awaitObjects(t, w.store, 0)
}

func TestOffloadToS3(t *testing.T) {
	s := objectstest.New(t)
	store, err := objects.Open("s3://"+objectstest.Bucket+"/logs", objects.S3{})
	if err != nil {
		t.Fatal(err)
	}
	w := newFixture(t, 300)
	w.store.Store = store
	fs := w.fs()
	defer fs.Close()
	l := w.open(t, fs)
	n, err := offloadAll(fs, l)
	if err != nil {
		t.Fatal(err)
	}
	w.checkEntries(t, l)
	if names := s.Names(); len(names) != n+1 /* the mark */ || path.Dir(names[0]) != "logs/c/broker-a/1" {
		t.Errorf("offloaded %d segments, but the store has objects %v", n, names)
	}
}

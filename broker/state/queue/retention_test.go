package queue

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// readHookFS calls the function once, if it is set, before the next read of a sidecar.
type readHookFS struct {
	vfs.FS
	once func()
}

type readHookFile struct {
	vfs.File
	fs *readHookFS
}

func (r *readHookFS) OpenRead(name string) (vfs.File, error) {
	f, err := r.FS.OpenRead(name)
	return readHookFile{f, r}, err
}

func (f readHookFile) ReadAt(b []byte, off int64) (int, error) {
	if do := f.fs.once; do != nil {
		f.fs.once = nil
		do()
	}
	return f.File.ReadAt(b, off)
}

// If retention deletes a segment during a search by key, time or offset, the search continues with the remaining
// segments.
func TestSearchDuringRetention(t *testing.T) {
	const segments, each = 4, 10
	fill := func() (*Index, *Queue, *readHookFS) {
		files := &readHookFS{FS: vfs.NewMem()}
		x := New(files, "log", slog.New(slog.DiscardHandler))
		topic := x.Topic("orders", 0)
		q := topic.Queue(0)
		for seq := range uint64(segments) {
			w := x.Writer(seq + 1)
			for i := range int64(each) {
				n := int64(seq)*each + i
				if err := w.Add(q, n, Row{Pos: n * 100, Size: 100, Millis: n}); err != nil {
					t.Fatal(err)
				}
				w.AddKey(topic, []byte("k"), n*100)
			}
			if err := x.Seal(seq + 1); err != nil {
				t.Fatal(err)
			}
		}
		files.once = func() {
			if err := x.DropBefore(segments); err != nil {
				t.Error(err)
			}
		}
		return x, q, files
	}
	for name, search := range map[string]func(x *Index, q *Queue) (string, error){
		"by key": func(x *Index, _ *Queue) (string, error) {
			n := 0
			err := x.Find("orders", "k", 1000, func(int64) (bool, bool) { n++; return true, true })
			return fmt.Sprint(n, " messages"), err
		},
		"by time": func(_ *Index, q *Queue) (string, error) {
			at, err := q.OffsetByTime(5, false)
			return fmt.Sprint("offset ", at), err
		},
		"by offset": func(_ *Index, q *Queue) (string, error) {
			rows, err := q.Rows(nil, 5, 3)
			return fmt.Sprint(len(rows), " rows"), err
		},
	} {
		x, q, files := fill()
		want := map[string]string{"by key": "10 messages", "by time": "offset 30", "by offset": "0 rows"}[name]
		if got, err := search(x, q); err != nil || got != want {
			t.Errorf("%s: got %s and error %v, want %s", name, got, err, want)
		}
		if files.once != nil {
			t.Errorf("%s: the search did not read a sidecar", name)
		}
	}
}

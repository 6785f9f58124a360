package queue

import (
	"log/slog"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestStoreTimeAtIsCached(t *testing.T) {
	files := &readHookFS{FS: vfs.NewMem()}
	x := New(files, "log", slog.New(slog.DiscardHandler))
	q := x.Topic("orders", 0).Queue(0)
	for n := range int64(4) {
		if err := x.Writer(uint64(n/2+1)).Add(q, n, Row{Pos: n * 100, Size: 100, Millis: 1000 + n}); err != nil {
			t.Fatal(err)
		}
	}
	if err := x.Seal(1); err != nil {
		t.Fatal(err)
	}
	check := func(offset, want int64, wantRead bool) {
		t.Helper()
		read := false
		files.once = func() { read = true }
		if got, err := q.StoreTimeAt(offset); err != nil || got != want || read != wantRead {
			t.Errorf("offset %d: %d, %v, read %t; want %d, read %t", offset, got, err, read, want, wantRead)
		}
	}
	check(0, 1000, true)
	check(0, 1000, false)
	check(1, 1001, true)
	check(3, 1003, false)
	check(4, 0, false)
	for range 2 { // a group with messages in flight is queried at two offsets
		check(0, 1000, false)
		check(1, 1001, false)
	}
	if err := x.DropBefore(2); err != nil {
		t.Fatal(err)
	}
	check(1, 0, false)
}

package queue

import (
	"errors"
	"log/slog"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Concurrent readers get the correct rows for any read size, even when they share cached blocks.
func TestConcurrentRowReads(t *testing.T) {
	const queues, rows = 5, 1000
	files := vfs.NewMem()
	x := New(files, "log", slog.New(slog.DiscardHandler))
	topic := x.Topic("orders", 0)
	row := func(q, n int64) Row {
		return Row{Pos: n*queues + q, Size: 7, TagHash: int32(q), Millis: n, Sum: uint32(n)}
	}
	w := x.Writer(1)
	for q := range int64(queues) {
		for n := range int64(rows) {
			if err := w.Add(topic.Queue(int32(q)), n, row(q, n)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := x.Seal(1); err != nil {
		t.Fatal(err)
	}
	readAll := func(q int64, limit int) error {
		var got []Row
		for at := int64(0); at < rows; at += int64(len(got)) {
			var err error
			got, err = topic.Queue(int32(q)).Rows(got[:0], at, limit)
			if err != nil {
				return err
			}
			if len(got) != min(limit, int(rows-at)) {
				t.Errorf("queue %d from offset %d: got %d rows with a limit of %d", q, at, len(got), limit)
				return nil
			}
			for i := range got {
				if got[i] != row(q, at+int64(i)) {
					t.Errorf("queue %d offset %d: wrong row %+v", q, at+int64(i), got[i])
				}
			}
		}
		return nil
	}
	var readers sync.WaitGroup
	for q := range int64(queues) {
		for _, limit := range []int{1, 7, 8, 32, 64, 100, 300} {
			readers.Go(func() {
				if err := readAll(q, limit); err != nil {
					t.Error(err)
				}
			})
		}
	}
	readers.Wait()

	// A corrupt row causes an error but is not cached, so the read succeeds once the second flip restores the bit.
	name := sidecarName("log", 1, ".idx")
	x.segment(1).side.evictBlocks()
	for _, damaged := range []bool{true, false} {
		if err := files.Flip(name, sidecarHeader+500*rowBytes, 2); err != nil {
			t.Fatal(err)
		}
		if err := readAll(0, 32); errors.Is(err, ErrSidecar) != damaged {
			t.Fatalf("damaged = %t, but the read returned %v", damaged, err)
		}
	}
}

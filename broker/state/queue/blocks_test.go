package queue

import (
	"errors"
	"log/slog"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// TestRowsOfManyReaders: each gets its own rows, however many it asks for, also when they share blocks.
func TestRowsOfManyReaders(t *testing.T) {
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
	readAll := func(q int64, most int) error {
		var got []Row
		for at := int64(0); at < rows; at += int64(len(got)) {
			var err error
			got, err = topic.Queue(int32(q)).Rows(got[:0], at, most)
			if err != nil {
				return err
			}
			if len(got) != min(most, int(rows-at)) {
				t.Errorf("queue %d from %d: %d rows, %d were asked for", q, at, len(got), most)
				return nil
			}
			for i := range got {
				if got[i] != row(q, at+int64(i)) {
					t.Errorf("queue %d offset %d has %+v", q, at+int64(i), got[i])
				}
			}
		}
		return nil
	}
	var readers sync.WaitGroup
	for q := range int64(queues) {
		for _, most := range []int{1, 7, 8, 32, 64, 100, 300} {
			readers.Go(func() {
				if err := readAll(q, most); err != nil {
					t.Error(err)
				}
			})
		}
	}
	readers.Wait()

	// A damaged row is told of, and is no longer damaged when the disk gives the right one again.
	name := sidecarName("log", 1, ".idx")
	x.segment(1).side.evictBlocks()
	for _, damaged := range []bool{true, false} {
		if err := files.Flip(name, sidecarHeader+500*rowBytes, 2); err != nil {
			t.Fatal(err)
		}
		if err := readAll(0, 32); errors.Is(err, ErrSidecar) != damaged {
			t.Fatalf("damaged: %t, err %v", damaged, err)
		}
	}
}

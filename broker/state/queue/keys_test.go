package queue

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// The test reuses one sorter for lists of many sizes, with hashes that are uniform, concentrated in a few buckets, or
// identical.
func TestKeySortIsStable(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var sorter keySorter
	for range 300 {
		var list keyList
		mask := []uint64{1<<64 - 1, 7, 7<<61 | 3, 0}[random.IntN(4)]
		want := make([]keyEntry, random.IntN(1<<random.IntN(15)))
		for i := range want {
			want[i] = keyEntry{random.Uint64() & mask, int64(i)}
			list.add(want[i], new(sync.RWMutex))
		}
		slices.SortStableFunc(want, func(a, b keyEntry) int { return cmp.Compare(a.hash, b.hash) })
		if !slices.Equal(sorter.sort(&list), want) {
			t.Fatalf("%d keys with hash mask %x are not sorted", len(want), mask)
		}
		list.free()
	}
}

// Later segments reuse the memory of sealed ones. That must not corrupt any row or key, in open or sealed segments.
func TestBufferReuseKeepsRowsAndKeys(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("log"); err != nil {
		t.Fatal(err)
	}
	x := New(fs, "log", slog.New(slog.DiscardHandler))
	topic := x.Topic("orders", 0)
	q, end := topic.Queue(0), int64(0)
	for i, messages := range []int{keyChunk + 5, 300, 20, 0, 700, 600, 500, 2000} {
		w := x.Writer(uint64(i + 1))
		for range messages {
			if err := w.Add(q, end, Row{Pos: end}); err != nil {
				t.Fatal(err)
			}
			w.AddKey(topic, fmt.Append(nil, "key-", end), end)
			end++
		}
		if err := x.Seal(uint64(i)); err != nil { // seal the previous segment
			t.Fatal(err)
		}
		for at := int64(0); at < end; at += 7 {
			var found []int64
			err := x.Find("orders", fmt.Sprint("key-", at), 10, func(pos int64) (bool, bool) {
				found = append(found, pos)
				return true, true
			})
			rows, rowErr := q.Rows(nil, at, 1)
			right := slices.Equal(found, []int64{at}) && slices.Equal(rows, []Row{{Pos: at}})
			if err != nil || rowErr != nil || !right {
				t.Fatalf("segment %d, offset %d: wrong key positions %v (error %v) or rows %v (error %v)",
					i+1, at, found, err, rows, rowErr)
			}
		}
	}
	if err := x.Seal(8); err != nil || q.spareRows != nil {
		t.Errorf("an idle queue keeps a spare buffer of %d rows, want none; error: %v", cap(q.spareRows), err)
	}
}

// A queue with steady traffic reuses the buffer of its sealed rows. After a burst, it releases the large buffer.
func TestRowBufferSizing(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("log"); err != nil {
		t.Fatal(err)
	}
	x := New(fs, "log", slog.New(slog.DiscardHandler))
	q, seq := x.Topic("orders", 0).Queue(0), uint64(0)
	segment := func(rows int) *Row {
		seq++
		if err := errors.Join(x.Writer(seq).Add(q, q.end, make([]Row, rows)...), x.Seal(seq-1)); err != nil {
			t.Fatal(err)
		}
		return &q.runs[len(q.runs)-1].rows[0]
	}
	first := segment(10_000)
	segment(10_000)
	if segment(10_000) != first {
		t.Error("the third segment did not reuse the first segment's row buffer")
	}
	for range 3 {
		segment(1)
	}
	if kept := cap(q.spareRows) + cap(q.runs[len(q.runs)-1].rows); kept > 4 {
		t.Errorf("buffers hold %d rows three segments after a burst, want at most 4", kept)
	}
}

// The removal of a broker group waits for the deduplication window of the last identity.
func TestIdentitiesAreLoadedInTheOrderOfTheLog(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("log"); err != nil {
		t.Fatal(err)
	}
	x := New(fs, "log", slog.New(slog.DiscardHandler))
	w := x.Writer(1)
	for i, hash := range []uint64{5, 9, 1} {
		w.AddIdentity(hash, int64(i+1))
	}
	x.Writer(2)
	var hashes []uint64
	err := x.Seal(1)
	if err == nil {
		err = x.Identities(1, func(hash uint64, _ int64) { hashes = append(hashes, hash) })
	}
	if err != nil || !slices.Equal(hashes, []uint64{5, 9, 1}) {
		t.Errorf("got the hashes %v: %v", hashes, err)
	}
}

package seglog

import (
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Only a few segments keep their offsets in memory. The others can still be read and truncated.
func TestOffsetsOfOldSegmentsAreEvicted(t *testing.T) {
	l, err := Open(vfs.NewMem(), "log", Options{SegmentBytes: MinSegmentBytes, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var positions []int64
	fill := func() {
		for len(l.Segments()) < 3*maxCachedTables {
			pos, err := l.Append(Entry{Index: l.LastIndex() + 1, Term: 1, Data: make([]byte, 10_000)})
			if err != nil {
				t.Fatal(err)
			}
			positions = append(positions, pos)
		}
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	check := func() {
		t.Helper()
		for i, pos := range positions {
			r, err := l.ReadOne(uint64(i + 1))
			index, _, err2 := l.Contains(pos + 100)
			if err != nil || err2 != nil || r.Pos != pos || index != uint64(i+1) {
				t.Fatalf("entry %d at %d: found at %d and as %d: %v, %v", i+1, pos, r.Pos, index, err, err2)
			}
			held := 0
			for _, s := range *l.segments.Load() {
				held += min(len(s.mu.table.offsets), 1)
			}
			if held > maxCachedTables+1 {
				t.Fatalf("%d segments have their offsets in memory", held)
			}
		}
	}
	fill()
	check()
	if err := l.TruncateFrom(10); err != nil {
		t.Fatal(err)
	}
	positions = positions[:9]
	fill()
	check()
}

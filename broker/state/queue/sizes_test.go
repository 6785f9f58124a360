package queue

import "testing"

func TestSizeBuckets(t *testing.T) {
	var topic Topic
	var rows []Row
	total := int64(0)
	for _, n := range []uint32{0, 1, 1 << 10, 1<<10 + 1, 4 << 10, 4<<10 + 1, 512 << 10, 512<<10 + 1, 1<<20 + 1,
		2<<20 + 1, 4 << 20, 4<<20 + 1, 1 << 31} {
		rows = append(rows, Row{Size: n})
		total += int64(n)
	}
	if bytes := topic.Count(rows); bytes != total || topic.Bytes.Load() != total || topic.Messages.Load() != 13 {
		t.Errorf("Count returned %d bytes and the topic has %d bytes in %d messages, want the total size of the 13 rows",
			bytes, topic.Bytes.Load(), topic.Messages.Load())
	}
	if got, want := topic.Sizes.Counts(), [7]uint64{3, 2, 2, 1, 1, 2, 2}; got != want {
		t.Errorf("bucket counts = %v, want %v", got, want)
	}
	if n := testing.AllocsPerRun(100, func() { topic.Count(rows) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

package engine

import "testing"

func TestSizeFollowsCoresAndMemory(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		cores  int
		memory int64
		want   Size
	}{
		{1, gib / 2, Size{Threads: 2, QueryMemory: 400 << 20, Sessions: 12, Queries: 9}},
		{2, 8 * gib, Size{Threads: 2, QueryMemory: 3200 << 20, Sessions: 12, Queries: 9}},
		{32, gib / 2, Size{Threads: 2, QueryMemory: 400 << 20, Sessions: 12, Queries: 9}},
		{32, gib, Size{Threads: 4, QueryMemory: 400 << 20, Sessions: 16, Queries: 13}},
		{16, 8 * gib, Size{Threads: 8, QueryMemory: 3200 << 20, Sessions: 32, Queries: 29}},
		{128, 64 * gib, Size{Threads: 64, QueryMemory: 25600 << 20, Sessions: 64, Queries: 61}},
	} {
		if got := SizeFor(c.cores, c.memory); got != c.want {
			t.Errorf("%d cores and %d MiB: got %+v, want %+v", c.cores, c.memory>>20, got, c.want)
		}
	}
}

package ship

import (
	"testing"
	"testing/synctest"
	"time"
)

// A consistently slow store receives fewer, larger blocks. A single slow write has no effect.
func TestSlowStoreGetsFewerBlocks(t *testing.T) {
	blocksIn := func(t *testing.T, takes func(nth int) time.Duration) (blocks, rows int) {
		synctest.Test(t, func(t *testing.T) {
			w, nth := newFixture(t), 0
			w.store.hook = func(what string) error {
				if what == "before messages" {
					nth++
					time.Sleep(takes(nth))
				}
				return nil
			}
			s := w.shipper(t, nil)
			stop := run(s)
			for range 600 {
				w.send(1)
				time.Sleep(100 * time.Millisecond)
			}
			await(t, s)
			_ = stop()
			all, _, sizes := w.store.copy()
			blocks, rows = len(sizes), len(all.Messages)
		})
		return blocks, rows
	}
	for _, c := range []struct {
		name     string
		takes    func(int) time.Duration
		min, max int
	}{
		{"quick", func(int) time.Duration { return 20 * time.Millisecond }, 70, 86},
		{"slow", func(int) time.Duration { return 500 * time.Millisecond }, 21, 27},
		{"very slow", func(int) time.Duration { return 5 * time.Second }, 4, 6},
		{"slow once", func(nth int) time.Duration {
			if nth == 10 {
				return 2 * time.Second
			}
			return 20 * time.Millisecond
		}, 68, 84},
	} {
		t.Run(c.name, func(t *testing.T) {
			blocks, rows := blocksIn(t, c.takes)
			if rows != 600 || blocks < c.min || blocks > c.max {
				t.Errorf("%d rows in %d blocks, expected 600 in %d to %d", rows, blocks, c.min, c.max)
			}
		})
	}
}

package stats

import (
	"sort"
	"sync/atomic"
	"time"
)

// bounds are the exclusive upper bounds of the histogram's buckets. One extra bucket counts longer
// durations.
var bounds = [...]time.Duration{
	250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond,
	10 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond,
	500 * time.Millisecond, time.Second, 2 * time.Second, 3 * time.Second, 4 * time.Second, 5 * time.Second,
	10 * time.Second,
}

// Histogram is a latency histogram. The zero value is ready to use.
type Histogram struct {
	counts [len(bounds) + 1]atomic.Int64
	max    atomic.Int64 // nanoseconds; written by a single goroutine
}

// Observe records n operations with the given duration. It must not be called concurrently.
func (t *Histogram) Observe(took time.Duration, n int) {
	t.counts[sort.Search(len(bounds), func(i int) bool { return took < bounds[i] })].Add(int64(n))
	if int64(took) > t.max.Load() {
		t.max.Store(int64(took))
	}
}

// Max returns the longest observed duration.
func (t *Histogram) Max() time.Duration { return time.Duration(t.max.Load()) }

// Between returns the number of observations in [lo, hi). Each limit must be a bucket bound or 0. A
// hi of 0 means no upper limit.
func (t *Histogram) Between(lo, hi time.Duration) (n int64) {
	for i := range t.counts {
		from := time.Duration(0)
		if i > 0 {
			from = bounds[i-1]
		}
		if from >= lo && (hi == 0 || i < len(bounds) && bounds[i] <= hi) {
			n += t.counts[i].Load()
		}
	}
	return n
}

// Quantile returns the upper bound of the bucket that contains the given quantile, capped at Max.
func (t *Histogram) Quantile(share float64) time.Duration {
	var all int64
	for i := range t.counts {
		all += t.counts[i].Load()
	}
	var n int64
	for i, bound := range bounds {
		n += t.counts[i].Load()
		if all > 0 && float64(n) >= share*float64(all) {
			return min(bound, t.Max())
		}
	}
	return t.Max()
}

package core

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// maxHistogramSeries limits the label combinations of a Histogram. Further ones are counted under OverflowLabel.
const maxHistogramSeries = 10_000

// Histogram counts values in buckets, separately for each combination of up to two labels. Bounds
// must be set before use.
type Histogram struct {
	Bounds []int64

	mu  sync.RWMutex
	all map[[2]string]*counts
}

type counts struct {
	buckets []atomic.Uint64
	sum     atomic.Int64
}

// The bucket bounds match RocketMQ's (org.apache.rocketmq.store.metrics.DefaultStoreMetricsManager,
// org.apache.rocketmq.broker.metrics.BrokerMetricsManager).
var (
	delayBounds  = []int64{60, 600, 3600, 12 * 3600, 24 * 3600, 3 * 24 * 3600} // seconds
	commitBounds = []int64{5, 60, 600, 3600, 12 * 3600, 24 * 3600}             // seconds
	createBounds = []int64{10, 100, 1000, 3000, 5000}                          // milliseconds
)

// Histograms holds a broker group's histograms since the process started: the delays of scheduled
// messages, the time until transactions commit, and the time taken to create topics and groups.
type Histograms struct{ Delays, Commits, Topics, Groups Histogram }

func (h *Histograms) init() {
	h.Delays.Bounds, h.Commits.Bounds, h.Topics.Bounds, h.Groups.Bounds = delayBounds, commitBounds, createBounds,
		createBounds
}

// List returns a snapshot of all histograms.
func (h *Histograms) List() inspect.Histograms {
	return inspect.Histograms{Delays: h.Delays.list(), Commits: h.Commits.list(), Topics: h.Topics.list(),
		Groups: h.Groups.list()}
}

// Observe records a value under the given labels. A negative value counts as 0.
func (h *Histogram) Observe(value int64, of ...string) {
	var k [2]string
	copy(k[:], of)
	h.mu.RLock()
	c := h.all[k]
	h.mu.RUnlock()
	if c == nil {
		c = h.create(k)
	}
	value = max(value, 0)
	at, _ := slices.BinarySearch(h.Bounds, value)
	c.buckets[at].Add(1)
	c.sum.Add(value)
}

func (h *Histogram) create(k [2]string) *counts {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[[2]string]*counts{}
	}
	if h.all[k] == nil && len(h.all) >= maxHistogramSeries {
		k = [2]string{OverflowLabel}
	}
	c := h.all[k]
	if c == nil {
		c = &counts{buckets: make([]atomic.Uint64, len(h.Bounds)+1)}
		h.all[k] = c
	}
	return c
}

func (h *Histogram) list() []inspect.Histogram {
	h.mu.RLock()
	defer h.mu.RUnlock()
	var out []inspect.Histogram
	for k, c := range h.all {
		one := inspect.Histogram{Of: k, Bounds: h.Bounds, Sum: c.sum.Load()}
		for i := range c.buckets {
			one.Counts = append(one.Counts, c.buckets[i].Load())
		}
		out = append(out, one)
	}
	slices.SortFunc(out, func(a, b inspect.Histogram) int {
		return cmp.Or(cmp.Compare(a.Of[0], b.Of[0]), cmp.Compare(a.Of[1], b.Of[1]))
	})
	return out
}

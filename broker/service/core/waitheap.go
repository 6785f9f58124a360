package core

import (
	"math/rand/v2"
	"time"
)

// Limits and intervals for long polling.
const (
	PollsPerClient = 10_000 // waiting requests per connection
	SweepEvery     = 100 * time.Millisecond
	SweepIdle      = time.Second // sweep interval while no request is waiting
)

// Waiting is embedded in a waiting request. Deadline is in Unix ms, and At is the request's index in
// its WaitHeap, or -1.
type Waiting struct {
	Deadline int64
	At       int
}

// Deadline returns the end of a wait, in Unix ms. It adds 1 ms because fromMillis is rounded down,
// except that a wait of 0 ends immediately.
func Deadline(fromMillis, waitMillis int64) int64 {
	if waitMillis == 0 {
		return fromMillis
	}
	return fromMillis + waitMillis + 1
}

func (h *Waiting) wait() *Waiting { return h }

// WaitHeap is a heap.Interface of waiting requests, ordered by deadline.
type WaitHeap[W interface{ wait() *Waiting }] []W

func (h WaitHeap[W]) Len() int           { return len(h) }
func (h WaitHeap[W]) Less(i, j int) bool { return h[i].wait().Deadline < h[j].wait().Deadline }
func (h WaitHeap[W]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].wait().At, h[j].wait().At = i, j
}

// Push implements heap.Interface.
func (h *WaitHeap[W]) Push(x any) {
	w := x.(W)
	w.wait().At = len(*h)
	*h = append(*h, w)
}

func (h *WaitHeap[W]) Pop() any {
	old := *h
	w := old[len(old)-1]
	var none W
	old[len(old)-1] = none
	*h = old[:len(old)-1]
	w.wait().At = -1
	return w
}

// SweepOffset returns by how much to delay the next sweep. If requests are waiting for a rate limit, the delay is
// random, so that the node's broker groups take turns at being first to the tokens.
func SweepOffset(gated bool) time.Duration {
	if !gated {
		return 0
	}
	return rand.N(SweepEvery / 5)
}

// Shuffle puts waiting requests in random order.
func Shuffle[T any](s []T) { rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] }) }

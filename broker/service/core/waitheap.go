package core

import "time"

// Limits of requests that wait.
const (
	PollsPerClient = 10_000 // of one connection
	SweepEvery     = 100 * time.Millisecond
	SweepIdle      = time.Second // while none is held
)

// Held is a request that waits: until when, ms, and where it stands in its heap (-1: nowhere).
type Held struct {
	Deadline int64
	At       int
}

// Deadline is when a wait ends, ms. fromMillis is rounded down, so 1 ms is added. A wait of 0 ends at once.
func Deadline(fromMillis, waitMillis int64) int64 {
	if waitMillis == 0 {
		return fromMillis
	}
	return fromMillis + waitMillis + 1
}

func (h *Held) wait() *Held { return h }

// WaitHeap is requests that wait, ordered by deadline, for package heap.
type WaitHeap[W interface{ wait() *Held }] []W

func (h WaitHeap[W]) Len() int           { return len(h) }
func (h WaitHeap[W]) Less(i, j int) bool { return h[i].wait().Deadline < h[j].wait().Deadline }
func (h WaitHeap[W]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].wait().At, h[j].wait().At = i, j
}

// Push and Pop implement heap.Interface.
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

// Package dueheap implements a min-heap of IDs ordered by due time.
//
// Items cannot be updated, and only the top one can be removed. To reschedule an ID, the caller
// pushes a new item, remembers the current due time, and skips stale items when they reach the top.
// A change therefore costs one push and no search.
//
// Ties are broken by ID, so the order is deterministic. A Heap is not safe for concurrent use.
package dueheap

// Item is a due time, in milliseconds, and the ID of the object that is due.
type Item struct {
	At int64
	ID int32
}

// Heap is a min-heap of items. The zero value is an empty heap.
type Heap struct{ items []Item }

// Make builds a heap from items and takes ownership of the slice.
func Make(items []Item) Heap {
	h := Heap{items}
	for i := len(items)/2 - 1; i >= 0; i-- {
		h.down(i)
	}
	return h
}

// Len returns the number of items, including stale ones.
func (h *Heap) Len() int { return len(h.items) }

// Top returns the earliest item. ok is false if the heap is empty.
func (h *Heap) Top() (top Item, ok bool) {
	if len(h.items) == 0 {
		return Item{}, false
	}
	return h.items[0], true
}

// Push adds an item.
func (h *Heap) Push(v Item) {
	h.items = append(h.items, v)
	for i := len(h.items) - 1; i > 0; {
		up := (i - 1) / 2
		if !h.less(i, up) {
			return
		}
		h.items[i], h.items[up] = h.items[up], h.items[i]
		i = up
	}
}

// Pop removes the earliest item. The heap must not be empty.
func (h *Heap) Pop() {
	n := len(h.items) - 1
	h.items[0] = h.items[n]
	h.items = h.items[:n]
	h.down(0)
}

func (h *Heap) down(i int) {
	for {
		least := 2*i + 1
		if least >= len(h.items) {
			return
		}
		if r := least + 1; r < len(h.items) && h.less(r, least) {
			least = r
		}
		if !h.less(least, i) {
			return
		}
		h.items[i], h.items[least] = h.items[least], h.items[i]
		i = least
	}
}

func (h *Heap) less(i, j int) bool {
	x, y := h.items[i], h.items[j]
	return x.At < y.At || x.At == y.At && x.ID < y.ID
}

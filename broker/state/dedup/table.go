package dedup

import (
	"math"
	"sync"
	"unsafe"
)

// MaxVersions is the number of entries that one lookup examines. Only an identity with many bodies reaches it.
const MaxVersions = 256

// MaxOriginals limits the messages of one broker group that a send is compared with.
const MaxOriginals = 8

type slot struct {
	hash   Hash
	pos    int64
	older  uint32 // number of the previous slot in the same bucket
	second uint32 // store time, in Unix seconds; after a restart, that of the segment's end
}

const chunkSlots = 128

// window holds a topic's identities in log order. Slots are numbered consecutively, and a bucket's chain ends at the
// first number that is out of range, so forgetting the oldest slots does not touch the buckets.
type window struct {
	chunks  []*[chunkSlots]slot
	base    uint32 // number of the first slot of the first chunk
	n       uint32
	buckets []uint32
	evicted int64 // time of the newest identity that was forgotten early, in Unix seconds
}

func (w *window) at(i uint32) *slot { return &w.chunks[i/chunkSlots][i%chunkSlots] }

func (w *window) bucket(h Hash) *uint32 { return &w.buckets[int(h>>32)&(len(w.buckets)-1)] }

func (w *window) bytes() int64 {
	return int64(len(w.chunks))*(chunkSlots*int64(unsafe.Sizeof(slot{}))+16) + 4*int64(len(w.buckets))
}

func (w *window) link(i uint32) {
	s := w.at(i)
	b := w.bucket(s.hash)
	s.older, *b = *b, w.base+i
}

// resize keeps between a half and two slots in each bucket.
func (w *window) resize() {
	size := max(len(w.buckets), chunkSlots)
	for size > chunkSlots && int(w.n) < size/2 {
		size /= 2
	}
	if int(w.n) >= 2*size {
		size *= 2
	}
	if size != len(w.buckets) {
		w.buckets, w.base = make([]uint32, size), 1
		for i := range w.n {
			w.link(i)
		}
	}
}

// oldest returns the last slot of the first chunk.
func (w *window) oldest() *slot { return w.at(min(w.n, chunkSlots) - 1) }

func (w *window) dropChunk(early bool) {
	if early {
		w.evicted = max(w.evicted, int64(w.oldest().second))
	}
	w.chunks[0] = nil
	w.chunks, w.base, w.n = w.chunks[1:], w.base+chunkSlots, w.n-min(w.n, chunkSlots)
}

// Table holds the windows of a broker group's topics. It is safe for concurrent use. Its contents depend on the node's
// memory, so they are not compared between replicas.
type Table struct {
	Ages Ages

	mu      sync.Mutex
	windows map[string]*window
	bytes   int64
	limit   int64
}

// New returns an empty table without a limit.
func New() *Table { return &Table{windows: map[string]*window{}, limit: math.MaxInt64} }

// Add records a stored message. If the table is full, the largest window shrinks.
func (t *Table) Add(topic string, h Hash, pos, millis int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := t.windows[topic]
	if w == nil {
		w = &window{}
		t.windows[topic] = w
	}
	if w.n%chunkSlots == 0 {
		t.makeRoom()
		t.change(w, func() { w.chunks = append(w.chunks, new([chunkSlots]slot)) })
	}
	*w.at(w.n) = slot{hash: h, pos: pos, second: uint32(millis / 1000)}
	w.link(w.n)
	w.n++
}

func (t *Table) change(w *window, f func()) {
	before := w.bytes()
	f()
	w.resize()
	t.bytes += w.bytes() - before
}

func (t *Table) makeRoom() {
	for t.bytes >= t.limit {
		largest := &window{}
		for _, w := range t.windows {
			if w.n > largest.n {
				largest = w
			}
		}
		if largest.n == 0 {
			return
		}
		t.change(largest, func() {
			for range 1 + len(largest.chunks)/256 { // so that the search is rare
				largest.dropChunk(true)
			}
		})
	}
}

// Find appends the positions of the messages that may be equal to the one with hash h, newest first, and of the newest
// that may have only the same identity. complete is false if it stopped at MaxVersions.
func (t *Table) Find(dst []int64, topic string, h Hash) (_ []int64, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := t.windows[topic]
	if w == nil {
		return dst, true
	}
	other, steps := false, 0
	for i, end := *w.bucket(h)-w.base, w.n; i < end; i, end = w.at(i).older-w.base, i {
		steps++
		if steps > MaxVersions {
			return dst, false
		}
		if s := w.at(i); s.hash == h || !other && s.hash.Identity() == h.Identity() {
			dst, other = append(dst, s.pos), other || s.hash != h
		}
	}
	return dst, true
}

// Trim sets the limit in bytes, and forgets the identities before a log position or before their topic's window. since
// returns the start of a window in Unix milliseconds, or false if the topic has none.
func (t *Table) Trim(limit, firstPos int64, since func(topic string) (int64, bool)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for topic, w := range t.windows {
		millis, ok := since(topic)
		if !ok {
			t.bytes -= w.bytes()
			delete(t.windows, topic)
			continue
		}
		t.change(w, func() {
			for w.n > 0 && (int64(w.oldest().second) < millis/1000 || w.oldest().pos < firstPos) {
				w.dropChunk(int64(w.oldest().second) >= millis/1000)
			}
		})
	}
	t.limit = limit
	t.makeRoom()
}

// Evicted returns the store time of a topic's newest identity that was forgotten early, in Unix milliseconds, or 0.
func (t *Table) Evicted(topic string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if w := t.windows[topic]; w != nil {
		return w.evicted * 1000
	}
	return 0
}

// Newest returns the position of a topic's newest identity, and a time in Unix milliseconds by which it had been stored.
func (t *Table) Newest(topic string) (pos, millis int64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := t.windows[topic]
	if w == nil || w.n == 0 {
		return 0, 0, false
	}
	newest := w.at(w.n - 1)
	return newest.pos, (int64(newest.second) + 1) * 1000, true
}

// Bytes returns the table's memory.
func (t *Table) Bytes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.bytes
}

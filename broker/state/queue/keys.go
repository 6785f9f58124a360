package queue

import (
	"cmp"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
)

type keyEntry struct {
	hash uint64
	pos  int64
}

// keyList grows in pieces: a slice of a million keys would be copied over and over. Its writer takes the segment's lock
// only for a new piece; readers, who hold it, see the entries that n counts.
type keyList struct {
	chunks []*[keyChunk]keyEntry
	n      atomic.Int64
}

const keyChunk = 4096

// keyChunks are the pieces of sealed segments. They are not cleared: nobody reads beyond a list's count.
var keyChunks = sync.Pool{New: func() any { return new([keyChunk]keyEntry) }}

func (l *keyList) add(k keyEntry, mu *sync.RWMutex) {
	n := l.n.Load()
	if n%keyChunk == 0 {
		chunk := keyChunks.Get().(*[keyChunk]keyEntry)
		mu.Lock()
		l.chunks = append(l.chunks, chunk)
		mu.Unlock()
	}
	l.chunks[n/keyChunk][n%keyChunk] = k
	l.n.Store(n + 1)
}

// all calls f with the entries, piece by piece.
func (l *keyList) all(f func([]keyEntry)) {
	left := l.n.Load()
	for _, c := range l.chunks {
		f(c[:min(left, keyChunk)])
		left -= min(left, keyChunk)
	}
}

// free empties the list, and gives its pieces to later lists. The caller holds the segment's lock.
func (l *keyList) free() {
	for _, c := range l.chunks {
		keyChunks.Put(c)
	}
	l.chunks = nil
	l.n.Store(0)
}

// keySorter keeps the memory of a sort for the next one.
type keySorter struct {
	sorted []keyEntry
	ends   []int32 // of buckets
}

// sort gives a copy of a list, sorted by hash; it is good until the next call. Entries of one hash stay in the order of
// the log. Hashes are spread evenly: as many buckets by their first bits as there are entries hold one or two each.
// That takes a fifth of the time of sorting by comparisons.
func (s *keySorter) sort(l *keyList) []keyEntry {
	n := int(l.n.Load())
	shift := 64 - bits.Len(uint(n))
	ends, sorted := resized(s.ends, 1<<(64-shift)+1), resized(s.sorted, n)
	s.ends, s.sorted = ends, sorted
	clear(ends)
	l.all(func(keys []keyEntry) {
		for _, k := range keys {
			ends[k.hash>>shift+1]++
		}
	})
	for i := 1; i < len(ends); i++ {
		ends[i] += ends[i-1]
	}
	l.all(func(keys []keyEntry) {
		for _, k := range keys {
			at := &ends[k.hash>>shift]
			sorted[*at] = k
			*at++
		}
	})
	for i := 1; i < n; i++ {
		if sorted[i-1].hash > sorted[i].hash { // so both are of one bucket
			i = sortBucket(sorted, ends, sorted[i].hash>>shift) - 1
		}
	}
	return sorted
}

// sortBucket sorts a bucket that is out of order, and gives where it ends.
func sortBucket(all []keyEntry, ends []int32, bucket uint64) (end int) {
	from := int32(0)
	if bucket > 0 {
		from = ends[bucket-1]
	}
	if keys := all[from:ends[bucket]]; len(keys) == 2 {
		keys[0], keys[1] = keys[1], keys[0]
	} else {
		slices.SortStableFunc(keys, func(a, b keyEntry) int { return cmp.Compare(a.hash, b.hash) })
	}
	return int(ends[bucket])
}

// resized is a slice of n elements with any values, in the memory of s if they fit.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// keysOf is FNV-1a over a topic's name and '#', the state from which the hashes of its keys go on.
func keysOf(topic string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(topic) {
		h = (h ^ uint64(topic[i])) * 1099511628211
	}
	return (h ^ '#') * 1099511628211
}

// keyHash is FNV-1a over topic, '#', key, finished with a mix: fixed, because it is on disk.
func keyHash(keys uint64, key []byte) uint64 {
	h := keys
	for _, c := range key {
		h = (h ^ uint64(c)) * 1099511628211
	}
	h ^= h >> 32
	return h * 0x9E3779B97F4A7C15
}

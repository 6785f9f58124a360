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

// keyList is an append-only list of keys, stored in chunks so that growing it copies nothing. The writer
// takes the segment's lock only to add a chunk. Readers hold the lock and see the first n entries.
type keyList struct {
	chunks []*[keyChunk]keyEntry
	n      atomic.Int64
}

const keyChunk = 4096

// keyChunks recycles the chunks of sealed segments. They need no clearing, because entries beyond a
// list's count are never read.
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

// all calls f with the entries of each chunk.
func (l *keyList) all(f func([]keyEntry)) {
	left := l.n.Load()
	for _, c := range l.chunks {
		f(c[:min(left, keyChunk)])
		left -= min(left, keyChunk)
	}
}

// free empties the list and returns its chunks to the pool. The caller must hold the segment's lock.
func (l *keyList) free() {
	for _, c := range l.chunks {
		keyChunks.Put(c)
	}
	l.chunks = nil
	l.n.Store(0)
}

// keySorter sorts key lists, reusing its buffers between calls.
type keySorter struct {
	sorted []keyEntry
	ends   []int32 // end index of each bucket
}

// sort returns a copy of l that is stably sorted by hash and valid until the next call. Hashes are
// uniformly distributed, so a bucket sort on their top bits, with about one bucket per entry,
// leaves very few entries in each bucket. It is about five times as fast as a comparison sort.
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
		if sorted[i-1].hash > sorted[i].hash { // only possible within one bucket
			i = sortBucket(sorted, ends, sorted[i].hash>>shift) - 1
		}
	}
	return sorted
}

// sortBucket sorts a bucket that is known to be out of order and returns its end index.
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

// resized returns a slice of length n with unspecified contents, reusing s if it has the capacity.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// topicKeySeed returns the FNV-1a state after hashing topic and '#'. keyHash continues from it.
func topicKeySeed(topic string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(topic) {
		h = (h ^ uint64(topic[i])) * 1099511628211
	}
	return (h ^ '#') * 1099511628211
}

// keyHash returns the FNV-1a hash of the topic, '#' and key, with a final mixing step. seed comes
// from topicKeySeed. The hash is stored on disk and must not change.
func keyHash(seed uint64, key []byte) uint64 {
	h := seed
	for _, c := range key {
		h = (h ^ uint64(c)) * 1099511628211
	}
	h ^= h >> 32
	return h * 0x9E3779B97F4A7C15
}

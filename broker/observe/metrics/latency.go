package metrics

import (
	"sync/atomic"
)

// latencyBounds are RocketMQ's bucket bounds for rocketmq_rpc_latency, converted to µs. A final
// bucket holds larger values.
var latencyBounds = [...]int64{1_000, 3_000, 5_000, 7_000, 10_000, 100_000, 1_000_000, 2_000_000, 3_000_000}

// The hash table has one histogram for each combination of request code, response code and long
// polling. Its size is a power of two, and it is kept at most half full so that probe sequences are
// short. Further combinations share one overflow histogram.
const (
	latencySlots    = 1024
	maxLatencyKinds = latencySlots / 2
)

// RPCLatency records request latencies. It is safe for concurrent use, and the zero value is ready to use.
type RPCLatency struct {
	table    [latencySlots]atomic.Pointer[latency]
	used     atomic.Int64
	overflow latency // requests that did not fit into the table
}

// latency is the histogram of one kind of request.
type latency struct {
	code, response int32
	longPolling    bool
	buckets        [len(latencyBounds) + 1]atomic.Uint64
	micros         atomic.Int64
}

// Observe records one request. It allocates only for the first request of each kind.
func (r *RPCLatency) Observe(code, response int32, micros int64, longPolling bool) {
	r.ObserveAll(code, response, micros, longPolling, 1)
}

// ObserveAll is Observe for n requests of one kind that took the same time.
func (r *RPCLatency) ObserveAll(code, response int32, micros int64, longPolling bool, n int) {
	l := r.find(code, response, longPolling)
	micros = max(micros, 0)
	i := 0
	for i < len(latencyBounds) && micros > latencyBounds[i] {
		i++
	}
	l.buckets[i].Add(uint64(n))
	l.micros.Add(micros * int64(n))
}

// find returns the histogram for a kind of request, creating it if necessary. Slots are never
// cleared, so lookups need no lock.
func (r *RPCLatency) find(code, response int32, longPolling bool) *latency {
	var made *latency
	for at := slotOf(code, response, longPolling); ; at = (at + 1) % latencySlots {
		l := r.table[at].Load()
		if l == nil {
			if made == nil {
				if r.used.Add(1) > maxLatencyKinds {
					r.used.Add(-1)
					return &r.overflow
				}
				made = &latency{code: code, response: response, longPolling: longPolling}
			}
			if r.table[at].CompareAndSwap(nil, made) {
				return made
			}
			l = r.table[at].Load()
		}
		if l.code == code && l.response == response && l.longPolling == longPolling {
			if made != nil {
				r.used.Add(-1) // another goroutine inserted it first
			}
			return l
		}
	}
}

func slotOf(code, response int32, longPolling bool) uint32 {
	h := uint32(code)*2654435761 ^ uint32(response)*40503
	if longPolling {
		h ^= 0x9e3779b9
	}
	return (h ^ h>>15) % latencySlots
}

// each calls f for every histogram, and last for the overflow histogram.
func (r *RPCLatency) each(f func(l *latency, overflow bool)) {
	for i := range r.table {
		if l := r.table[i].Load(); l != nil {
			f(l, false)
		}
	}
	f(&r.overflow, true)
}

// cumulative returns the histogram with cumulative counts and bounds in ms.
func (l *latency) cumulative() (count uint64, sum float64, buckets map[float64]uint64) {
	buckets = make(map[float64]uint64, len(latencyBounds))
	for i := range l.buckets {
		count += l.buckets[i].Load()
		if i < len(latencyBounds) {
			buckets[float64(latencyBounds[i])/1000] = count
		}
	}
	return count, float64(l.micros.Load()) / 1000, buckets
}

package metrics

import "strings"

// Sends returns the number of send requests, how many had a response code for which failed returns
// true, and how many took longer than 100 ms. Requests in the overflow histogram are not included.
func (r *RPCLatency) Sends(failed func(response string) bool) (all, bad, slow uint64) {
	const fast = 6 // number of buckets up to 100 ms
	for i := range r.table {
		l := r.table[i].Load()
		if l == nil || !strings.HasPrefix(requestName(l.code), "send_") {
			continue
		}
		n := uint64(0)
		for j := range l.buckets {
			count := l.buckets[j].Load()
			n += count
			if j >= fast {
				slow += count
			}
		}
		all += n
		if failed(responseName(l.response)) {
			bad += n
		}
	}
	return all, bad, slow
}

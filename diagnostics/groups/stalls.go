package groups

import (
	"cmp"
	"slices"
	"sort"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A stalled broker records acks late. Consumers with messages in flight at that time would look slower than the
// others, so those messages are not timed. Subtracting the stall would make them look too fast, because they kept
// working.
const stallShare = 4 // a message is not timed if stalls cover at least 1/stallShare of its hold time

// merged sorts stalls and joins those that overlap. Replicas on the same host each report the same pause.
func merged(stalls []trail.Stall) (apart []trail.Stall) {
	byStart := func(a, b trail.Stall) int { return cmp.Compare(a.From, b.From) }
	for _, s := range slices.SortedFunc(slices.Values(stalls), byStart) {
		if n := len(apart); n > 0 && s.From <= apart[n-1].To {
			apart[n-1].To = max(apart[n-1].To, s.To)
			continue
		}
		apart = append(apart, s)
	}
	return apart
}

// stalled reports whether merged stalls cover a significant share of the time between from and to.
func stalled(stalls []trail.Stall, from, to int64) bool {
	sum := stalledFor(stalls, from, to)
	return sum > 0 && stallShare*sum >= to-from
}

// stalledFor returns how many microseconds between from and to the merged stalls cover.
func stalledFor(stalls []trail.Stall, from, to int64) (sum int64) {
	first := sort.Search(len(stalls), func(i int) bool { return stalls[i].To > from })
	for _, s := range stalls[first:] {
		if s.From >= to {
			break
		}
		sum += min(s.To, to) - max(s.From, from)
	}
	return sum
}

package groups

import (
	"cmp"
	"slices"
	"sort"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A broker that stalls records acknowledgements late. Members with messages in hand at that moment would look slower
// than the others, so their messages are not timed. Subtracting the stall would make those members look too quick:
// they worked meanwhile.
const stallShare = 4 // a message is not timed when stalls cover at least 1/stallShare of its time

// merged sorts stalls, and joins those that overlap: each member of a broker group reports a pause of their host.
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

// stalled says that merged stalls were much of the time from..to, µs.
func stalled(stalls []trail.Stall, from, to int64) bool {
	sum := stalledFor(stalls, from, to)
	return sum > 0 && stallShare*sum >= to-from
}

// stalledFor is how much of the time from..to merged stalls cover, µs.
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

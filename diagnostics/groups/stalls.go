package groups

import (
	"sort"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A broker that stalls records acknowledgements late. Members with messages in hand at that moment would look slower
// than the others, so their messages are not timed. Subtracting the stall would make those members look too quick:
// they worked meanwhile.
const (
	stallShare = 4      // a message is not timed when stalls are one in so many parts of its time
	stallNoted = second // a stall may be noted so much later than the acknowledgements that waited for it
)

// stalled says that stalls were much of the time from..to, µs. They are sorted by their ends.
func stalled(stalls []trail.Stall, from, to int64) bool {
	var sum int64
	first := sort.Search(len(stalls), func(i int) bool { return stalls[i].To > from })
	for _, s := range stalls[first:] {
		if s.To > to+stallNoted {
			break
		}
		sum += max(min(s.To, to)-max(s.From, from), 0)
	}
	return sum > 0 && stallShare*sum >= to-from
}

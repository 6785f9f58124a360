package groups

import (
	"math"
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

// stallUnnoted is the longest stall without an event, µs: the broker notes a tick that is 500 ms late, and ticks every
// 100 ms.
const stallUnnoted = 600_000

// mayHaveStalled says that one stall without an event would explain why a member is slower than fast, µs.
func (m *Member) mayHaveStalled(fast int64) bool { return m.once && m.lately.Low-fast <= stallUnnoted }

// atOneMoment says that all messages that took least µs or longer were in hand together.
func atOneMoment(all []weighed, least int64) bool {
	lastTaken, firstSettled := int64(math.MinInt64), int64(math.MaxInt64)
	for _, w := range all {
		if w.micros >= least {
			lastTaken, firstSettled = max(lastTaken, w.at-w.micros), min(firstSettled, w.at)
		}
	}
	return lastTaken < firstSettled
}

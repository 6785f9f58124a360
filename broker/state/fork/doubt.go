package fork

import (
	"time"

	"github.com/contrailmq/contrail/broker/state/queue"
)

// Facts is what a replica knows about a group's position in a queue.
type Facts struct {
	Points   []Point
	Now      time.Time
	FirstPos int64         // the start of the retained log
	KeepFor  time.Duration // the queue's own retention, if it has one
	Queue    *queue.Queue  // nil if there is no such queue
	Known    Known

	Committed  int64 // the group's offset, or -1
	Broadcasts bool
	Seeks      bool // see Doubt.Seeks
}

// Doubt returns false if the queue's offsets are not in doubt.
func (f Facts) Doubt() (Doubt, bool) {
	point, ok := Earliest(f.Points, f.Now, f.FirstPos, f.KeepFor)
	if !ok || f.Queue == nil {
		return Doubt{}, false
	}
	d := Doubt{Start: point.Offset(f.Queue), Committed: f.Committed, Seeks: f.Seeks}
	if d.First, _, _ = f.Queue.Bounds(); f.Broadcasts {
		d.Committed = -1
	}
	return d, true
}

// Doubt describes a group in a queue whose offsets may have been reused.
type Doubt struct {
	First     int64 // the queue's first retained offset
	Start     int64 // the result of Point.Offset
	Committed int64 // the group's offset; -1 if it has none, or if each consumer keeps its own
	Seeks     bool  // the application can choose its offsets, unlike a push consumer
	Known     bool  // the consumer keeps its own offsets, and was seen with one from this log; see Known
}

// safe returns the highest offset that skips nothing, whichever log it came from. A push consumer may not pass the group's offset
// even below the fork, because the retries of the messages that it has sent back since then are in the other log.
func (d Doubt) safe() int64 {
	if d.Committed >= 0 && !d.Seeks {
		return d.Committed
	}
	return max(d.Start, d.Committed)
}

// maxBuffered is how far a push consumer pulls ahead of its oldest unfinished message by default: Java's
// consumeConcurrentlyMaxSpan of 2,000, and one more response.
const maxBuffered = 2200

// Resume returns the offset at which a consumer continues if that of its pull cannot be accounted for.
//
// A push consumer drops its buffered messages when it is moved, and those may include inherited ones. If neither the group's offset
// nor the pull shows how far it has got, it goes back by the size of its buffer.
func (d Doubt) Resume(p Pull) int64 {
	if d.Committed < 0 && !d.Seeks && !p.Commits {
		return min(d.Start, max(d.First, p.Offset-maxBuffered))
	}
	return d.safe()
}

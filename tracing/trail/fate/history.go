package fate

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// ClockSlack is how far the clocks of a broker group's replicas may differ.
	ClockSlack = int64(time.Second / time.Microsecond)
	// rounding is the precision of a pop's ack, whose time is rounded down to milliseconds.
	rounding = int64(time.Millisecond / time.Microsecond)
	// LocalRetryMicros is how long the Java and Go push consumers wait before they run the handler again themselves, when a
	// send-back has failed or timed out. The broker may have stored that send-back nevertheless.
	LocalRetryMicros = int64(5 * time.Second / time.Microsecond)
)

// Never is the time of something that has not happened.
const Never = int64(math.MaxInt64)

// Reasons why a handler may have finished a message more often than the acknowledgments show.
const (
	Redelivered = "redelivered"    // a client received it and did not acknowledge it
	LeaseEnded  = "lease-ended"    // a lease ended without an ack, which does not show whether the handler finished
	LocalRetry  = "sent-back-late" // the consumer that sent it back had time to retry it locally as well
)

// A Copy is the evidence about one stored copy in one group.
type Copy struct {
	Offset int64
	Tag    string
	// Events may be in any order and contain duplicates. Functions that take the Copy sort them in place.
	Events []Event
	// Retried reports that a retry or a dead letter of this copy exists. A client whose send-back fails sends that
	// itself, which leaves no settlement.
	Retried bool
	// HandledBefore reports that a handler may have finished an earlier copy of the message.
	HandledBefore bool
	UnreadAt      int64 // when retention deleted it before the group's offset had passed it, or 0
	DeletedAt     int64 // when its topic was deleted, or 0
}

// A History sums up the events of a copy. An absent event has the zero Kind.
type History struct {
	// Least and Most bound how often a handler finished the copy successfully. Doubt is the reason if they differ.
	Least, Most int
	Doubt       string

	Deliveries int  // number of Received events
	Acks       int  // number of Acknowledged events
	Popped     bool // the copy is acknowledged individually rather than by an offset

	// Ack is the latest acknowledgment by a client that had received the copy, and Acked is that delivery.
	Ack, Acked Event
	// These are the latest events of their kinds. Advanced is the latest in the log that moved the group past the copy.
	Received, Excluded, Unlisted, Committed, Advanced, Returned Event

	sentBack bool
	// These describe the first acknowledgment by a client that had received the copy, and the first return.
	firstAckAt, firstAckPosition, firstReturnPosition int64
}

func (c *Copy) sort() {
	slices.SortFunc(c.Events, func(a, b Event) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Position, b.Position), cmp.Compare(a.Kind, b.Kind))
	})
}

// History sums up the copy's events.
func (c *Copy) History() (h History) {
	c.sort()
	for i := range c.Events {
		e := &c.Events[i]
		if i > 0 && *e == c.Events[i-1] { // the trail has the row twice
			continue
		}
		h.Popped, h.sentBack = h.Popped || e.popped, h.sentBack || e.Kind == SentBack
		switch k := e.Kind; {
		case k == Received:
			h.Received, h.Deliveries, h.Most = *e, h.Deliveries+1, h.Most+1
		case k == Unlisted:
			h.Unlisted, h.Most = *e, h.Most+1
		case k.Excludes():
			h.Excluded = *e
		case k.Returns():
			if h.Returned.Kind == 0 || e.Position < h.firstReturnPosition {
				h.firstReturnPosition = e.Position
			}
			h.Returned = *e
		case k.Advances() && e.Position >= h.Advanced.Position:
			h.Advanced = *e
		}
		if e.Kind != Acknowledged {
			continue
		}
		h.Committed, h.Acks = *e, h.Acks+1
		if d := c.acknowledges(e); d != nil {
			// Commits that race with each other can pass a copy several times for one delivery.
			if h.Least == 0 || d.At > h.Acked.At {
				h.Least++
			}
			if h.Ack.Kind == 0 {
				h.firstAckAt, h.firstAckPosition = e.At, e.Position
			}
			h.Ack, h.Acked = *e, *d
		}
	}
	h.Doubt = Redelivered
	if h.Popped {
		h.Doubt = LeaseEnded
	}
	if h.Returned.Kind == SetAside { // the group's offset passes it whatever the client has done
		h.Least = 0
	}
	// A consumer also acknowledges a copy that it has sent back. The broker records only the first of several
	// send-backs, so no acknowledgment of such a copy proves a success.
	if h.sentBack || c.Retried && !h.Popped {
		h.Least = 0
		if h.Most == 1 && (h.Popped || h.firstAckAt > 0 && h.firstAckAt-h.Acked.At < LocalRetryMicros) {
			h.Most = 0
		} else if h.Most == 1 {
			h.Doubt = LocalRetry
		}
	}
	return h
}

// Confirms reports whether an acknowledgment comes from a client that had received the copy.
func (c *Copy) Confirms(ack Event) bool {
	c.sort()
	return c.acknowledges(&ack) != nil
}

// acknowledges returns the delivery that an acknowledgment confirms, or nil if it merely moved the offset past the copy.
// That is the last delivery to the same client, provided that the client received the copy in it. A pop's ack carries
// the handle of its lease, so it counts whichever client sends it.
func (c *Copy) acknowledges(ack *Event) (d *Event) {
	for i := range c.Events {
		e := &c.Events[i]
		if e.At > ack.At+ClockSlack || d != nil && e.At >= ack.At+rounding {
			break
		}
		if e.Kind < Acknowledged && (e.popped || e.Client == ack.Client || e.Client == "" || ack.Client == "") {
			d = e
		}
	}
	// If retention has deleted a consumer's next offset, the consumer continues at the start of the queue, and its
	// next commit also covers messages that it has dropped from its buffer.
	if d == nil || d.Kind != Received || !d.popped && c.UnreadAt > 0 && ack.At >= c.UnreadAt {
		return nil
	}
	return d
}

// Consumed reports whether a client received the copy and acknowledged it, without a recorded failure.
func (h *History) Consumed() bool { return h.Ack.Kind != 0 && h.Returned.Kind == 0 }

// ConsumedAt returns when Consumed first held, or Never. A group that has moved back since, and has failed then, was still in time.
func (h *History) ConsumedAt() int64 {
	hadFailed := h.Returned.Kind != 0 && h.firstReturnPosition <= h.firstAckPosition // the leaders' clocks can differ
	if h.Ack.Kind == 0 || hadFailed {
		return Never
	}
	return h.firstAckAt
}

// SkippedAt returns when the group was first moved past the copy on purpose, or Never. It is 0 if the group started after the copy.
func (c *Copy) SkippedAt() int64 {
	at := Never
	for i := range c.Events {
		switch e := &c.Events[i]; e.Kind {
		case Began:
			return 0
		case Reset:
			at = min(at, e.At)
		}
	}
	return at
}

// Consumer returns the client that consumed the copy, or "" unless both the delivery and the acknowledgment name it.
func (h *History) Consumer() string {
	if h.Ack.Client != h.Acked.Client {
		return ""
	}
	return h.Ack.Client
}

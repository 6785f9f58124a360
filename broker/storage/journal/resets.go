package journal

import (
	"fmt"
	"strconv"
	"strings"
)

// AboutReset is the kind of events that tell of a consumer group's offsets that a person or a tool moved.
const AboutReset = "reset"

// Reset is what an event of this kind says in its details.
type Reset struct {
	By      string
	From    string // the group whose offsets were taken over; "": none
	Queues  int64
	Again   int64 // messages that were consumed, and come again
	Skipped int64 // messages that were not consumed, and never come
	Fresh   int64 // queues in which the group had no offset before
	Offsets string
	AtLeast bool // there were more resets than this one is the sum of
}

// Details of these events.
const (
	resetBy      = "by"
	resetEffect  = "effect"
	resetFrom    = "from"
	resetQueues  = "queues"
	resetAgain   = "messagesAgain"
	resetSkipped = "messagesSkipped"
	resetFresh   = "queuesWithoutOffset"
	resetOffsets = "offsets"
	resetAtLeast = "atLeast"
	offsetsBytes = 3000 // of all offsets: a record's texts have their limit
)

// Moved adds a queue. before is -1 where the group had no offset.
func (r *Reset) Moved(broker string, queue int32, before, to int64) {
	was := strconv.FormatInt(before, 10)
	if before < 0 {
		was = "none"
		r.Fresh++
	}
	r.Queues++
	r.list(fmt.Sprintf("%s/%d %s→%d", broker, queue, was, to))
}

// Add puts another reset to this one: tools move queue by queue.
func (r *Reset) Add(o *Reset) {
	r.Queues, r.Again, r.Skipped, r.Fresh = r.Queues+o.Queues, r.Again+o.Again, r.Skipped+o.Skipped, r.Fresh+o.Fresh
	r.list(o.Offsets)
}

// list adds offsets as long as there is room. What does not fit is said with an ellipsis.
func (r *Reset) list(offsets string) {
	switch {
	case r.Offsets == "":
		r.Offsets = offsets
	case strings.HasSuffix(r.Offsets, "…"):
	case len(r.Offsets)+len(offsets) > offsetsBytes:
		r.Offsets += ", …"
	default:
		r.Offsets += ", " + offsets
	}
}

// Detail is the reset as an event's details.
func (r *Reset) Detail() map[string]string {
	d := map[string]string{DetailCode: OffsetsReset, resetEffect: r.effect(), resetBy: r.By, resetOffsets: r.Offsets}
	if r.From != "" {
		d[resetFrom] = r.From
	}
	if r.AtLeast {
		d[resetAtLeast] = "true"
	}
	for name, n := range map[string]int64{resetQueues: r.Queues, resetAgain: r.Again, resetSkipped: r.Skipped,
		resetFresh: r.Fresh} {
		d[name] = strconv.FormatInt(n, 10)
	}
	return d
}

// ResetOf reads an event's details; events of older versions have none.
func ResetOf(detail map[string]string) (r Reset, ok bool) {
	n := func(name string) int64 {
		v, err := strconv.ParseInt(detail[name], 10, 64)
		ok = ok && err == nil
		return v
	}
	ok = true
	r = Reset{By: detail[resetBy], From: detail[resetFrom], Queues: n(resetQueues), Again: n(resetAgain),
		Skipped: n(resetSkipped), Fresh: n(resetFresh), Offsets: detail[resetOffsets],
		AtLeast: detail[resetAtLeast] != ""}
	return r, ok
}

// Event returns the event that records the reset.
func (r *Reset) Event(topic, group string) Event {
	return Event{Kind: AboutReset, Topic: topic, Group: group, Count: 1, Detail: r.Detail()}
}

// effect returns the code of the phrase that describes the direction of the reset.
func (r *Reset) effect() string {
	switch {
	case r.Again > 0 && r.Skipped > 0:
		return "reset-both"
	case r.Again > 0:
		return "reset-back"
	case r.Skipped > 0:
		return "reset-forward"
	case r.Fresh > 0 && r.Fresh == r.Queues:
		return "reset-first"
	}
	return "reset-none"
}

package journal

import (
	"fmt"
	"strconv"
	"strings"
)

// EventKindReset is the kind of event recorded when a user or tool resets a consumer group's offsets.
const EventKindReset = "reset"

// Reset holds the details of an offset reset event.
type Reset struct {
	By      string
	From    string // group whose offsets were copied, if any
	Queues  int64
	Again   int64 // consumed messages that will be delivered again
	Skipped int64 // unconsumed messages that will be skipped
	Fresh   int64 // queues in which the group had no previous offset
	Offsets string
	AtLeast bool // the totals are lower bounds, because some resets are not included
}

// Keys of a reset event's details.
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
	offsetsBytes = 3000 // size limit for Reset.Offsets; below MaxString
)

// AddQueue records that a queue's offset was reset from before to to. before is -1 if the group had no offset. The
// caller updates Again and Skipped.
func (r *Reset) AddQueue(broker string, queue int32, before, to int64) {
	was := strconv.FormatInt(before, 10)
	if before < 0 {
		was = "none"
		r.Fresh++
	}
	r.Queues++
	r.appendOffsets(fmt.Sprintf("%s/%d %s→%d", broker, queue, was, to))
}

// KeptOffset returns a queue's offset if the reset set it to the value that it already had. ok is false if the reset
// changed that offset, or does not list the queue.
func (r *Reset) KeptOffset(broker string, queue int32) (offset int64, ok bool) {
	for listed := range strings.SplitSeq(r.Offsets, ", ") {
		move, found := strings.CutPrefix(listed, fmt.Sprintf("%s/%d ", broker, queue))
		if before, to, _ := strings.Cut(move, "→"); found && before == to {
			offset, err := strconv.ParseInt(to, 10, 64)
			return offset, err == nil
		}
	}
	return 0, false
}

// Add adds the counts and offsets of o to r. Tools reset offsets one queue at a time, so one operation can produce
// many resets.
func (r *Reset) Add(o *Reset) {
	r.Queues, r.Again, r.Skipped, r.Fresh = r.Queues+o.Queues, r.Again+o.Again, r.Skipped+o.Skipped, r.Fresh+o.Fresh
	r.appendOffsets(o.Offsets)
}

// appendOffsets appends to r.Offsets. Once the size limit is reached, it ends the list with an ellipsis.
func (r *Reset) appendOffsets(offsets string) {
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

// Detail encodes r as event details.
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

// ResetOf decodes a Reset from event details. It returns false if a count is missing or invalid, as in events from
// older versions.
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
	return Event{Kind: EventKindReset, Topic: topic, Group: group, Count: 1, Detail: r.Detail()}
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

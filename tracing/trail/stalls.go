package trail

import (
	"time"
)

// KindStall is the kind of the events that record a stall of a broker group's loop.
const KindStall = "held-up"

// Stall is a period in which a broker group stored no messages and sent no responses. Times are in
// microseconds.
type Stall struct{ From, To int64 }

// StallOf returns the stall that an event of KindStall describes. The event is recorded when the stall ends.
func StallOf(h *Event) (Stall, bool) {
	d, err := time.ParseDuration(h.Fields()["duration"])
	if err != nil || d <= 0 {
		return Stall{}, false
	}
	return Stall{h.AtMicros - d.Microseconds(), h.AtMicros}, true
}

package trail

import (
	"strings"
	"time"
)

// KindStall is the kind of the events that say that a broker group's loop could not run for a while.
const KindStall = "held-up"

// Stall is a time in which a broker group stored and answered nothing, µs.
type Stall struct{ From, To int64 }

// StallOf reads an event of KindStall, which is noted when the stall is over. Only its text has the duration.
func StallOf(h *Happening) (Stall, bool) {
	for word := range strings.FieldsSeq(h.Text) {
		d, err := time.ParseDuration(strings.TrimSuffix(word, ":"))
		if err == nil && d > 0 {
			return Stall{h.AtMicros - d.Microseconds(), h.AtMicros}, true
		}
	}
	return Stall{}, false
}

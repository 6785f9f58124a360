package verdict

import "github.com/contrailmq/contrail/tracing/trail"

// Clock is what the times of a message say of its sender's clock.
type Clock struct {
	// how far the clock is behind the broker's, or ahead of it when negative; 0: the times are plausible
	BehindMicros int64 `json:"behindMicros"`
	// Sure: several messages of the sender say the same. Else this one may have waited at its sender as long.
	Sure bool `json:"sure"`
}

// Messages that must agree before a clock is called wrong, and how far apart the first and the last were sent: those of
// one moment may all have waited for the same.
const (
	clockMessages   = 3
	clockSpanMicros = 1_000_000
)

// ClockOf judges the clock of the sender of a life's first message.
func ClockOf(l *trail.Lifecycle) (c Clock) {
	if len(l.Messages) == 0 || !l.Messages[0].HasSuspectClock() {
		return c
	}
	m := &l.Messages[0]
	s := &l.SenderClock
	own := m.ReceivedMicros - m.BornMicros
	switch {
	case own < 0: // it cannot have arrived before it was made
		return Clock{BehindMicros: min(own, -1), Sure: true}
	case s.Messages < clockMessages || s.SpanMicros < clockSpanMicros:
		return Clock{BehindMicros: own}
	case s.LeastMicros > trail.MaxPlausibleTransitMicros:
		return Clock{BehindMicros: s.LeastMicros, Sure: true}
	}
	return c // others came at once: this one was sent late
}

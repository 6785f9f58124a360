package verdict

import "github.com/contrailmq/contrail/tracing/trail"

// A Clock estimates the error of a producer's clock from the timestamps of its messages.
type Clock struct {
	// BehindMicros is how far the clock is behind the broker's. It is negative if the clock is ahead, and 0 if the
	// timestamps are plausible.
	BehindMicros int64 `json:"behindMicros"`
	// Sure is false if the message may instead have waited that long in the producer.
	Sure bool `json:"sure"`
}

// A clock is certainly behind only if several messages, sent over some time, agree. Messages sent at the same time may
// all have been delayed for the same reason.
const (
	clockMessages   = 3
	clockSpanMicros = 1_000_000
)

// ClockOf checks the clock of the producer of a lifecycle's first message.
func ClockOf(l *trail.Lifecycle) (c Clock) {
	if len(l.Messages) == 0 || !l.Messages[0].HasSuspectClock() {
		return c
	}
	m := &l.Messages[0]
	s := &l.SenderClock
	own := m.ReceivedMicros - m.BornMicros
	switch {
	case own < 0: // a message cannot arrive before it was created
		return Clock{BehindMicros: min(own, -1), Sure: true}
	case s.Messages < clockMessages || s.SpanMicros < clockSpanMicros:
		return Clock{BehindMicros: own}
	case s.LeastMicros > trail.MaxPlausibleTransitMicros:
		return Clock{BehindMicros: s.LeastMicros, Sure: true}
	}
	return c // other messages arrived promptly, so this one was sent late
}

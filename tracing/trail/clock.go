package trail

// SenderClock compares a producer's clock with the broker's, using the messages that the producer
// sent at about the same time as a given message.
type SenderClock struct {
	// Smallest difference between a message's receive time (broker's clock) and its creation time (producer's clock),
	// in microseconds. It is negative if the producer's clock is ahead. If that clock is behind, it approximates the
	// offset, provided that at least one message was sent without delay.
	LeastMicros int64  `json:"leastMicros"`
	Messages    uint64 `json:"messages"`   // number of messages compared; 0 if the times were plausible
	SpanMicros  int64  `json:"spanMicros"` // time between the first and the last of those messages
}

// MaxPlausibleTransitMicros is the longest plausible time for a message to travel from its producer to the broker.
const MaxPlausibleTransitMicros = 2_000_000

// HasSuspectClock reports whether the message's timestamps suggest that the producer's clock is wrong.
func (m *Message) HasSuspectClock() bool {
	if m.BornMicros <= 0 || m.ReceivedMicros <= 0 {
		return false
	}
	took := m.ReceivedMicros - m.BornMicros
	return took < 0 || took > MaxPlausibleTransitMicros
}

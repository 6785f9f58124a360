package inspect

// A QueueSpan holds the offsets of the retained messages that a queue stored in a period: those from From up to, but not
// including, To. If the period ends before the oldest retained message, both equal Min.
type QueueSpan struct {
	Broker   string
	QueueID  int32
	From, To int64
	Min, Max int64 // the queue's bounds
}

package trail

import "context"

// ClientCount is the number of messages that one client sent to a topic or received from it.
type ClientCount struct {
	Topic  string
	Group  string // producer or consumer group; may be empty
	Client string
	Addr   string
	Count  uint64
	// Timing is TimingFired for scheduled messages that became due, whose producer is not recorded. Otherwise it is empty.
	Timing string
}

// MaxTrafficRows limits each list in Traffic. The largest counts are kept.
const MaxTrafficRows = 10_000

// Traffic counts the messages that clients sent to and received from each topic. It excludes
// internal topics.
type Traffic struct {
	// FromMicros is the start of the period that was counted.
	FromMicros int64
	// FirstMicros is when the first message was stored, if the trail has none from shortly before the period. Otherwise it is just before the period.
	FirstMicros int64
	Sent        []ClientCount
	Scheduled   []ClientCount // messages that were sent for later delivery, by their real topic
	Refused     []ClientCount // rejected messages; Group is empty
	Taken       []ClientCount
	Failed      []ClientCount // first deliveries that were sent back or not acknowledged in time; Client is empty
	Dead        []ClientCount // dead letters per group; Client is empty
}

// TrafficReader counts the messages that flow between clients and topics.
type TrafficReader interface {
	Traffic(ctx context.Context, fromMicros, toMicros int64) (Traffic, error)
}

package trail

import "context"

// Priorities reports what a consumer group received while a message in a priority topic was waiting.
type Priorities interface {
	// TakenMeanwhile returns, for each queue of a topic, how many messages the group received in a
	// time range.
	TakenMeanwhile(ctx context.Context, q TakenQuery) ([]TakenOfQueue, error)
}

// TakenQuery selects a consumer group, a topic in a broker group, and a time range.
type TakenQuery struct {
	Group, Broker, Topic string
	FromMicros, ToMicros int64
}

// TakenOfQueue is the number of messages that a group received from one queue.
type TakenOfQueue struct {
	QueueID  int32
	Messages int64
}

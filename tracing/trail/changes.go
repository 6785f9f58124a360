package trail

import "context"

// KindDeploy is the kind of the events that users post to mark a deployment or another manual change.
const KindDeploy = "deploy"

// ChangesQuery selects events that may have changed the flow of messages. A nil list does not
// filter. A filter on topics also matches events that name no topic, and likewise for groups.
type ChangesQuery struct {
	FromMicros, ToMicros int64
	Topics, Groups       []string
}

// Limits on the result of [Changes.Changes].
const (
	MaxChanges        = 5000 // rows in total
	MaxSimilarChanges = 200  // rows per set of similar events; the newest are kept
)

// Repeated is an event with the number of similar events. An event that several ports or nodes
// recorded counts once.
type Repeated struct {
	Event
	Times       uint64 // similar events in the query's range, including this one
	SinceMicros int64  // time of the first of them
}

// FlowQuery selects the messages to count. Nil Topics means all topics, and an empty Group means
// all groups.
type FlowQuery struct {
	Topics                           []string
	Group                            string
	FromMicros, ToMicros, StepMicros int64
}

// Changes reports what changed in a time range and how messages flowed during it.
type Changes interface {
	// Changes returns events, newest first. It omits connection events and rejected requests.
	Changes(ctx context.Context, q ChangesQuery) ([]Repeated, error)
	// Flow counts the messages stored, delivered and acknowledged in each time step, with latencies
	// where they are known. Steps shorter than a minute cannot use the rollup and scan individual
	// rows, so use them only for short ranges.
	Flow(ctx context.Context, q FlowQuery) ([]Rate, error)
}

// TopicEvents reports when topics were created, changed and deleted.
type TopicEvents interface {
	// TopicEvents returns the creation, change and deletion events of the given topics since fromMicros, newest first.
	TopicEvents(ctx context.Context, topics []string, fromMicros int64) ([]Event, error)
}

package trail

import "context"

// A Selector finds the stored copies of messages that can be delivered to a consumer group again.
type Selector interface {
	// Select returns up to HistoryRows copies, ordered by store time, position and broker group. It starts after the
	// given copy, unless that is nil. Only the fields that identify a copy and its owner are set, and its keys and tag.
	Select(ctx context.Context, s *Selection, after *Message) ([]Message, error)
	// OriginalIDs maps those of ids whose send deduplication dropped to the ID of the original, if that is another.
	OriginalIDs(ctx context.Context, ids []string) (map[string]string, error)
	// Acknowledgers returns the consumers of a group that acknowledged messages of some topics in a time range.
	Acknowledgers(ctx context.Context, group string, topics []string, fromMicros, toMicros int64) ([]Acknowledger, error)
}

// A Selection selects among the messages of some topics, and a consumer group's retries and dead letters of them.
type Selection struct {
	Group  string
	Topics []string
	// Query filters the copies. Its time range applies to their store time, unless Acknowledged is set.
	Query Query
	// Acknowledged selects the copies that the group acknowledged in the time range without reporting a failure.
	Acknowledged bool
	Consumers    []string // with Acknowledged, the client IDs that acknowledged; empty for all
	IDs          []string // if not empty, the message IDs
}

// An Acknowledger is a consumer that acknowledged messages in a time range.
type Acknowledger struct {
	Client string `json:"client"` // client ID; empty if it was not recorded
	// number of queue offsets acknowledged, including those of filtered and failed messages
	Offsets     int64 `json:"offsets"`
	FirstMicros int64 `json:"firstMicros"` // time of its first acknowledgement in the range, in Unix microseconds
	LastMicros  int64 `json:"lastMicros"`  // time of its last acknowledgement in the range, in Unix microseconds
}

package trail

import (
	"cmp"
	"context"
	"strings"
)

// GroupQuery selects a consumer group's activity in a time range. Topics lists the topics that the
// group consumes, including its retry topic. Only the first MaxGroupTopics are used.
type GroupQuery struct {
	Group                string
	Topics               []string
	FromMicros, ToMicros int64
	StepMicros           int64 // bucket width of the history
}

// MaxGroupTopics is the maximum number of topics in a GroupQuery.
const MaxGroupTopics = 100

// Groups reports the activity of consumer groups and their consumers.
type Groups interface {
	GroupWork(ctx context.Context, q GroupQuery) (GroupWork, error)
	// HottestKey returns the most frequent key in a queue and the fraction of messages that have
	// it. The key is empty if no message has one.
	HottestKey(ctx context.Context, q QueueRef, fromMicros, toMicros int64) (key string, share float64, err error)
}

// GroupWork is the result of a GroupQuery.
type GroupWork struct {
	// WorkMicros is the start of the period that Members, Deliveries, Settlements and Reported
	// cover. For a long range, that period is only the end of the range.
	WorkMicros int64
	Members    []MemberWork
	// SampleMicros is the time from which Deliveries and Settlements are complete.
	SampleMicros int64
	Deliveries   []Delivery   // oldest first; without addresses, versions and subscriptions
	Settlements  []Settlement // oldest first
	Reported     []ReportedWork
	StepMicros   int64 // bucket width of the history; may be larger than requested
	// SliceMicros is how much of the end of each bucket was read, or 0 if buckets were read in full. It
	// applies to Taken, Settled and Arrived, which are the history of the range by queue and bucket.
	SliceMicros int64
	Taken       []TakenStep
	Settled     []SettledStep
	Arrived     []ArrivedStep
	Changes     []Event   // consumers joining and leaving, oldest first
	Stalls      []Stall   // stalls of any node since SampleMicros, ordered by end time
	Holes       []Shipped // parts of the range in which rows are known to be missing
}

// MemberWork summarizes the activity of one consumer in a group.
type MemberWork struct {
	Client, Addr, Language, Version, Protocol string
	FirstMicros, LastMicros                   int64  // times of the first and last delivery
	Deliveries                                uint64 // responses that contained messages
	Taken                                     uint64 // messages received
	Again                                     uint64 // retries among the messages received
	PassedOver                                uint64 // messages that its subscription filtered out
	Acknowledged                              uint64 // offsets acknowledged, including filtered ones
	SentBack                                  uint64 // messages that it failed to consume
}

// ReportedWork summarizes the processing that a consumer reported in its client trace.
type ReportedWork struct {
	Client, Addr string // the reporting client, and the address that it reported
	Messages     uint64
	Failed       uint64
	P50, P99     float64 // processing time, in microseconds
}

// QueueRef identifies a queue of a topic in a broker group.
type QueueRef struct {
	Broker  string `json:"broker"`  // name of the broker group
	Topic   string `json:"topic"`   // name of the topic
	QueueID int32  `json:"queueId"` // queue number within the topic and broker group
}

// CompareQueues orders queues by topic, broker group and ID.
func CompareQueues(a, b QueueRef) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), strings.Compare(a.Broker, b.Broker), cmp.Compare(a.QueueID, b.QueueID))
}

// TakenStep describes what one consumer received from a queue in one time bucket.
type TakenStep struct {
	QueueRef
	AtMicros                int64 // start of the bucket
	Client                  string
	FirstMicros, LastMicros int64
	To                      int64 // highest offset received, plus one
}

// SettledStep describes how a group's offset in a queue moved in one time bucket.
type SettledStep struct {
	QueueRef
	AtMicros int64
	From, To int64 // offset before the first settlement (-1 if unknown) and after the last
	// Acknowledged is the number of offsets acknowledged. Resets affect only From and To.
	Acknowledged uint64
	Jumped       bool // the offset was reset or moved back
}

// ArrivedStep describes the messages stored in a queue in one time bucket.
type ArrivedStep struct {
	QueueRef
	AtMicros  int64
	From, To  int64
	LastStore int64 // store time of the last message, in microseconds
}

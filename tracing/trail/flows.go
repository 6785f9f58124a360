package trail

import (
	"context"
	"strings"

	"github.com/go-faster/city"
)

// A FlowStep is a topic, or the messages of a topic that have one tag.
type FlowStep struct {
	Topic string `json:"topic"` // topic name
	Tag   string `json:"tag"`   // empty for all tags
}

// ParseFlowStep parses "topic" or "topic/tag". A topic's name has no slash.
func ParseFlowStep(text string) FlowStep {
	topic, tag, _ := strings.Cut(text, "/")
	return FlowStep{strings.TrimSpace(topic), strings.TrimSpace(tag)}
}

func (s FlowStep) String() string { return strings.TrimSuffix(s.Topic+"/"+s.Tag, "/") }

// KeyHash is the store's hash of a text. It decides which trace IDs a sample has, as SampleHash does for keys.
func KeyHash(key string) uint64 { return city.CH64([]byte(key)) }

// A StepScan selects the messages that some steps stored in a time range. They have their store time and their keys.
type StepScan struct {
	Steps                []FlowStep
	FromMicros, ToMicros int64
	Undelivered          bool     // also selects the scheduled and half messages for the steps
	Among                []string // if not empty, the messages without one of these keys may be left out
	ByTrace              bool     // Among has trace IDs, and the messages have theirs too
	WithIDs              bool     // the messages have their business IDs
	Identify             bool     // they have their ID, tag and location
	// Unless, if it is not nil, allows leaving out the messages of which each key is also a key of a message in some later steps.
	Unless *LaterSteps
}

// LaterSteps selects the messages that some steps stored from the start of a StepScan until a time.
type LaterSteps struct {
	Steps     []FlowStep
	ToMicros  int64
	KeyPrefix string // only the keys that start with it are compared
}

// Flows follows keys from one topic to another. The messages have only the fields that flows and comparisons need.
type Flows interface {
	// CountStored counts the messages that consumers can read, by topic. It excludes internal topics.
	CountStored(ctx context.Context, fromMicros, toMicros int64) (map[string]uint64, error)
	// SampleKeys visits the messages of a time range that have a sampled key or trace ID, also while they are scheduled or half
	// messages. oneIn has each topic's power of two.
	SampleKeys(ctx context.Context, fromMicros, toMicros int64, oneIn map[string]uint64, visit func(*Message) error) error
	// Handlings returns the deliveries and settlements of some messages.
	Handlings(ctx context.Context, messages []Message) (Sample, error)
	// Redeliveries visits the retries, replays and resent dead letters of some topics' messages. They have only their ID and Owner.
	Redeliveries(ctx context.Context, fromMicros, toMicros int64, topics []string, visit func(*Message)) error
	// ScanSteps visits the selected messages, in no particular order.
	ScanSteps(ctx context.Context, q StepScan, visit func(*Message) error) error
	// SampleIDs is like SampleKeys for business IDs.
	SampleIDs(ctx context.Context, q IDSample, visit func(*Message) error) error
	// ScanKeys visits all keys of some topics. Each visited message stands for one topic, tag and minute, and has only those and the keys.
	ScanKeys(ctx context.Context, fromMicros, toMicros int64, topics []string, visit func(*Message)) error
	// StepShapes visits the shapes of some topics' messages, including scheduled and half messages. A shape may be visited more than once.
	StepShapes(ctx context.Context, fromMicros, toMicros int64, topics []string, visit func(*StepShape)) error
}

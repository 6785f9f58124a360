package trail

import (
	"context"
	"errors"
	"strings"
	"time"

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

// A FollowUp says where the keys of a message are expected to appear. Flows, their replays and alert rules share it.
type FollowUp struct {
	In        []FlowStep // a key has been followed up if any of these has it
	KeyPrefix string     // only the keys that start with it are expected
	ByTrace   bool       // the trace ID is expected instead of the keys
	// Fields and NextFields name the business IDs that are followed in the earlier and the later steps, and may include KeyField.
	// If both are empty, only keys are followed. Otherwise an empty Fields means the keys, and an empty NextFields means any field.
	Fields, NextFields []string
	// UntilMicros, if it is not 0, ignores the follow-ups that were stored since then. A result then stays the same while keys arrive.
	UntilMicros int64
	// Changes lists the other forms in which a value counts as followed up. Its own form always counts.
	Changes PrefixChanges
}

// FollowUpLead is how long before a range a follow-up is still found. A message that is sent twice can come after its follow-up.
const FollowUpLead = time.Hour

// ErrNeverFollowed means that no message at all has had a follow-up, so that it is probably the wrong one.
var ErrNeverFollowed = errors.New("no key has reached the next step")

// KeyHash is the store's hash of a text. It decides which trace IDs a sample has, as SampleHash does for keys.
func KeyHash(key string) uint64 { return city.CH64([]byte(key)) }

// An UnfollowedQuery selects the messages of a step that have a key without a follow-up.
type UnfollowedQuery struct {
	Step FlowStep
	FollowUp
	FromMicros, ToMicros int64 // when the messages were stored; their follow-up may come at any later time
	// Only the keys whose hash leaves the remainder Part when divided by Parts are checked. That limits the store's memory.
	Part, Parts uint64
	Keys        []string // if not empty, only these are checked
	// The remaining fields apply only if FollowUp.ByID.
	Hashes map[int64]bool // if not nil, only these values are checked
	// Wholly selects only the messages of which no value has a follow-up. The query then fails with ErrNeverFollowed if no message has
	// had one since FollowUpLead before the range.
	Wholly bool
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
	// Unfollowed visits the selected messages, each with only the keys and business IDs that have no follow-up.
	Unfollowed(ctx context.Context, q UnfollowedQuery, visit func(*Message) error) error
	// SampleIDs is like SampleKeys for business IDs.
	SampleIDs(ctx context.Context, q IDSample, visit func(*Message) error) error
	// ScanKeys visits all keys of some topics. Each visited message stands for one topic, tag and minute, and has only those and the keys.
	ScanKeys(ctx context.Context, fromMicros, toMicros int64, topics []string, visit func(*Message)) error
	// StepShapes visits the shapes of some topics' messages, including scheduled and half messages. A shape may be visited more than once.
	StepShapes(ctx context.Context, fromMicros, toMicros int64, topics []string, visit func(*StepShape)) error
}

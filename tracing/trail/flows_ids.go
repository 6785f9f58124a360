package trail

import (
	"errors"
)

// KeyField stands for a message's keys in a list of fields.
const KeyField = "(key)"

// ErrNoIDIndex is the error of a query that follows business IDs on a node without their index.
var ErrNoIDIndex = errors.New("this node does not index business IDs")

// Has reports whether a message is in the step, or is a scheduled or half message for it.
func (s FlowStep) Has(m *Message) bool {
	return m.Destination() == s.Topic && (s.Tag == "" || m.Tag == s.Tag)
}

// An IDSample selects the messages that have a sampled business ID: one whose hash is a multiple of its topic's power of two.
type IDSample struct {
	FromMicros, ToMicros int64
	OneIn                map[string]uint64 // by topic
	// Keys also selects the messages of those topics that have one of these keys. The store cannot compute keyed hashes, so the
	// caller chooses them. A message may be visited more than once.
	Keys []string
	// All and FormsOf replace the sample, so that OneIn only names the topics. All selects every message. FormsOf selects at least the
	// messages with a key that has the stem or the last TailBytes of one of these values. FormsAsIDs adds those with a business ID
	// that has the stem. Set it only for a value that a user searches, because the store then receives a part of its keyed hash.
	All        bool
	FormsOf    []string
	FormsAsIDs bool
	// Brief limits the result to the topic, tag, time, keys and IDs of each message.
	Brief bool
}

// A StepShape stands for the messages of one topic, tag and minute that have the same ID fields.
type StepShape struct {
	// Message has their topics, tag, ID fields and state, and the time of the newest. It has a placeholder key if they have keys.
	Message
	Count       uint64
	FirstMicros int64 // the time of the oldest
}

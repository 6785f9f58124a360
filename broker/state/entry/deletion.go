package entry

import (
	"encoding/json"
	"fmt"

	"github.com/contrailmq/contrail/broker/state/message"
)

// A Deletion is the body of a KindDelete command. The leader checks it when it forms the entry, so it always takes
// effect, and a reader needs no other state to know what it deleted.
type Deletion struct {
	Topics []DeletedTopic `json:"topics,omitempty"`
	Floor  *Floor         `json:"floor,omitempty"` // nil if it does not move
}

// Floor holds the log positions below which replicas may free their files.
type Floor struct {
	// Log applies to segments. The messages in them that have not been deleted must be copied first.
	Log int64 `json:"log"`
	// Letters applies to the resent copies of dead letters, which are kept to prevent a second resend.
	Letters int64 `json:"letters"`
	// KeepsRetries records that all replicas can copy the messages of retry topics. It is never cleared.
	KeepsRetries bool `json:"keepsRetries,omitempty"`
	// LiteKept is how far before Log the messages of lite topics stay. It is 0 unless KeepsRetries is set.
	LiteKept int64 `json:"liteKept,omitempty"`
}

// Lite returns the position before which the messages of lite topics have been deleted.
func (f Floor) Lite() int64 { return f.Log - f.LiteKept }

// Reason says why messages were deleted.
type Reason string

// The reasons.
const (
	ByAge      Reason = "age"      // log.keepFor, log.keepDeadLettersFor or log.keepUnfinishedFor
	ByTopicAge Reason = "keepFor"  // the topic's own retention
	BySize     Reason = "size"     // before their time: log.keepBytes, or no disk space for unfinished work
	Earlier    Reason = "unlogged" // they were already gone when the log started to record deletions
)

// DeletedTopic lists the messages that one topic loses for one reason.
type DeletedTopic struct {
	Topic  string         `json:"topic"`
	Reason Reason         `json:"reason"`
	Queues []DeletedRange `json:"queues"`
}

// DeletedRange is the offsets [From, To) of a queue. To becomes the queue's first offset.
type DeletedRange struct {
	ID     int32    `json:"id"`
	From   int64    `json:"from"`
	To     int64    `json:"to"`
	Unread []Unread `json:"unread,omitempty"`
}

// Unread counts the messages of a range that a group had not acknowledged. The first is at offset From.
type Unread struct {
	Group    string `json:"group"`
	From     int64  `json:"from"`
	Messages int64  `json:"messages"`
}

// Messages returns the number of deleted messages.
func (t *DeletedTopic) Messages() (n int64) {
	for _, q := range t.Queues {
		n += q.To - q.From
	}
	return n
}

// Early reports whether the messages were deleted before their time. The internal copies of scheduled and transactional
// messages do not count, because they are deleted only after they have been delivered or discarded.
func (t *DeletedTopic) Early() bool { return t.Reason == BySize && !message.IsHoldingTopic(t.Topic) }

// DecodeDeletion decodes the body of a KindDelete command.
func DecodeDeletion(body []byte) (d Deletion, err error) {
	if err := json.Unmarshal(body, &d); err != nil {
		return d, fmt.Errorf("decode deletion: %w", err)
	}
	return d, nil
}

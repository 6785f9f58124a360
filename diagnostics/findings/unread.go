package findings

import (
	"fmt"

	"github.com/contrailmq/contrail/tracing/trail"
)

// TopicUnread comes from the brokers' state rather than the ledger.
const (
	TopicUnread = "topic-unread" // a topic that a send has created holds messages, and no consumer group reads it
)

// Unread describes a topic that a send has created, and that no consumer group reads.
type Unread struct {
	Topic                   string
	Messages                int64
	FirstMicros, LastMicros int64  // of its stored messages
	Similar                 string // the topic with the nearest name, if any
	HasUnlisted             bool   // whether further such topics have no finding
}

// Finding describes the topic.
func (u *Unread) Finding() Finding {
	f := newFinding(TopicUnread, "topic-unread", u.FirstMicros).set("topic", u.Topic, "messages", u.Messages, "last", u.LastMicros)
	f.ID = fmt.Sprintf("%s-%x", TopicUnread, trail.KeyHash(u.Topic))
	f.Topics, f.DetectedMicros = []string{u.Topic}, u.FirstMicros
	if u.Similar != "" {
		f.because(Suspected, "topic-misspelled", "similar", u.Similar)
	}
	f.note("unread-last", "")
	if u.HasUnlisted {
		f.note("unread-more", "/topics")
	}
	return *f.advise("unread-correct", page("/messages", "topic", u.Topic))
}

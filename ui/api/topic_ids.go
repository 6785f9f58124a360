package api

import "github.com/contrailmq/contrail/tracing/trail"

// TopicIDs describes the business IDs that are indexed in a topic's newest messages.
type TopicIDs struct {
	Topic   string `json:"topic"`   // topic name
	Enabled bool   `json:"enabled"` // whether this node uses the index; see the setting trail.businessIds
	// The topic's setting idFields: auto, off, or fields separated by commas. Older messages may have had another one.
	Rule string `json:"rule"`
	// found, nothing, failed or not-recorded, as in a search for the topic's messages.
	Answer     trail.Answer `json:"answer"`
	Reason     string       `json:"reason,omitempty"` // why the trail could not be read, or may be incomplete
	Messages   int          `json:"messages"`         // number of messages that were examined, up to 1000
	FromMicros int64        `json:"fromMicros"`       // when the oldest of them was stored, in Unix microseconds; 0 if there is none
	// Messages with a key; absent if the topic's keys are masked. A value that is also a key is not indexed again as an ID.
	WithKeys   *int      `json:"withKeys,omitempty"`
	WithIDs    int       `json:"withIds"`    // messages with at least one indexed ID
	Fields     []IDField `json:"fields"`     // up to 100 indexed fields, most frequent first
	MoreFields int       `json:"moreFields"` // number of fields that are not listed
	// Fields that the rule names, but of which no examined message has an indexed value.
	UnseenFields []string `json:"unseenFields"`
	Gaps         []IDGap  `json:"gaps"` // why messages may have IDs that are not indexed, most frequent first
}

// IDField is a field whose values are indexed.
type IDField struct {
	// Its path in the body, such as items[].skuId. property:NAME is a user property, and (body) a body that is a single value.
	Name     string `json:"name"`
	Messages int    `json:"messages"` // messages in which it has a value
}

// IDGap counts the messages whose IDs may be incomplete for one reason.
type IDGap struct {
	// unscanned (recorded by an earlier version, or while the index was off on the node), off (the topic's setting), limited
	// (beyond a limit of the scan), unreadable (binary, free text, or Protobuf that the schema does not describe), withheld
	// (a value looks like a phone, card or identity number) or hidden (masked).
	Reason   string `json:"reason"`
	Messages int    `json:"messages"` // number of messages
}

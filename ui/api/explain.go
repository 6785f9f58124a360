package api

import (
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// KeyJourney lists the messages with one key or business ID, or of one trace, across all topics.
type KeyJourney struct {
	Key string `json:"key"` // the business key, or the trace ID
	// Result of the trail query: found, nothing, failed or not-recorded.
	Answer     trail.Answer   `json:"answer"`
	Reason     string         `json:"reason,omitempty"` // why the result is missing or incomplete
	FromMicros int64          `json:"fromMicros"`       // start of the range, Unix µs
	ToMicros   int64          `json:"toMicros"`         // end of the range, Unix µs
	Now        int64          `json:"now"`              // the node's current time, Unix ms
	More       bool           `json:"more"`             // whether there are older messages that are not listed
	Coverage   trail.Coverage `json:"coverage"`         // how completely the trail covers the requested range
	Summary    journey.Note   `json:"summary"`          // the number of messages, as far as it is known
	Stops      []journey.Stop `json:"stops"`            // the sent and rejected messages, oldest first
	Notes      []journey.Note `json:"notes"`            // notable patterns, such as duplicate sends
	// The steps of flows that usually follow these messages and do not have the key, the most important first. They are inferred.
	Unreached []journey.UnreachedStep `json:"unreached,omitempty"`
	// Problems of these messages' topics and of the consumer groups that read them.
	Findings Findings `json:"findings"`
	// The verdict that most needs attention; absent if all groups have finished the messages.
	Urgent *verdict.Verdict `json:"urgent,omitempty"`
	// The lifecycles of the messages that have verdicts, without their RocketMQ-style records; only with lifecycles=1.
	Lifecycles []MessageLife `json:"lifecycles,omitempty"`
	// The fields in which messages have the value, the best first; absent if it is only a message key.
	Fields []journey.FieldMatch `json:"fields,omitempty"`
	// Statements about those fields: which have matched, and where else the value occurs.
	FieldNotes []journey.Note `json:"fieldNotes,omitempty"`
	// Where business IDs could not be searched; only if the value was not found, or was found as a business ID.
	Unindexed []trail.UnindexedRange `json:"unindexed,omitempty"`
}

// KeyOutcome confirms that a consumer group has finished the messages of a key as expected.
type KeyOutcome struct {
	Key          string          `json:"key"`             // the business key
	ID           string          `json:"id"`              // ID of the latest message with that outcome
	Topic        string          `json:"topic"`           // its topic
	Verdict      verdict.Verdict `json:"verdict"`         // its state in the group, with the errors that have been reported so far
	WaitedMicros int64           `json:"waitedMicros"`    // how long the request has waited, in microseconds
	Field        string          `json:"field,omitempty"` // the field in which that message has the value; absent if it is its key
}

// Found holds the keys and tags that contain a search text. Only whole keys are indexed, so partial keys are matched
// against rejected, retried and dead-lettered messages.
type Found struct {
	What string `json:"what"` // the search text
	// Result of the trail query: found, nothing, failed or not-recorded.
	Answer     trail.Answer       `json:"answer"`
	Reason     string             `json:"reason,omitempty"`     // why the result is missing or incomplete
	FromMicros int64              `json:"fromMicros"`           // start of the range, Unix µs
	ToMicros   int64              `json:"toMicros"`             // end of the range, Unix µs
	Keys       []trail.FoundKey   `json:"keys"`                 // matching keys
	Tags       []trail.FoundTag   `json:"tags"`                 // matching tags from the last hour
	Errors     []trail.FoundError `json:"errors,omitempty"`     // up to 8 errors whose type or message matches, the most recent first
	MoreErrors bool               `json:"moreErrors,omitempty"` // whether further errors match
	// The fields in which recent messages have the whole text as a business ID, the best first.
	IDs []FoundID `json:"ids,omitempty"`
	// whole keys that were also looked up, formed by fitting the search text into the pattern of existing keys
	Guessed  []string       `json:"guessed"`
	Coverage trail.Coverage `json:"coverage"` // how completely the trail covers the requested range
}

// A FoundID is a field in which a message has the search text as a business ID.
type FoundID struct {
	Field     string `json:"field"`     // the field's name
	Topic     string `json:"topic"`     // topic of the newest such message
	AtMicros  int64  `json:"atMicros"`  // its store time, Unix µs
	OrderLike bool   `json:"orderLike"` // whether the field's name suggests an order, rather than a user or a product
}

// Explanation is a plain-text account of a message, a key, a trace, a consumer group or an application.
type Explanation struct {
	What  string        `json:"what"`  // the requested message ID, key, trace ID or group name
	Kind  string        `json:"kind"`  // message, key, trace, group, application or nothing
	Title string        `json:"title"` // one-line description of the subject
	Parts []Explanatory `json:"parts"` // the statements of the explanation
	Page  string        `json:"page"`  // URL of the subject's console page
	Text  string        `json:"text"`  // the whole explanation, for pasting into a ticket; times are UTC
	// Statements about the messages whose business IDs could not be searched, with the command that scans them.
	Unsearched []string `json:"unsearched,omitempty"`
	// The data from which the text was written; only with subject=1, and absent if the kind is nothing.
	Subject *Subject `json:"subject,omitempty"`
}

// Subject is the data behind an explanation, for clients that lay it out themselves. One of its first four fields is set.
type Subject struct {
	Message     *MessageLife       `json:"message,omitempty"`     // for a message
	Journey     *KeyJourney        `json:"journey,omitempty"`     // for a key or a trace
	Group       *ExplainedGroup    `json:"group,omitempty"`       // for a consumer group
	Application *ApplicationDetail `json:"application,omitempty"` // for an application
	// Notes on possibly missing data, such as the messages of a migration's other cluster.
	Caveats []string `json:"caveats"`
}

// ExplainedGroup describes a consumer group's health.
type ExplainedGroup struct {
	Findings []findings.Finding `json:"findings"` // its current problems, most important first
	Coverage findings.Coverage  `json:"coverage"` // whether an empty list means that there is no problem
	Checks   []groups.Item      `json:"checks"`   // the failed checks that no finding covers, and that of the backlog if it is unknown
	Alerts   []string           `json:"alerts"`   // the titles of its firing alerts
	Work     []groups.Sentence  `json:"work"`     // statements about its consumers and its throughput
}

// Explanatory is one statement of an explanation.
type Explanatory struct {
	Text     string   `json:"text"`           // the statement
	Evidence []string `json:"evidence"`       // lines that support it
	Page     string   `json:"page,omitempty"` // URL of the console page that shows the evidence
}

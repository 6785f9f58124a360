package api

import (
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
)

// KeyJourney is the way of a business key over all topics.
type KeyJourney struct {
	Key        string       `json:"key"`
	Answer     trail.Answer `json:"answer"`
	Reason     string       `json:"reason,omitempty"`
	FromMicros int64        `json:"fromMicros"`
	ToMicros   int64        `json:"toMicros"`
	Now        int64        `json:"now"`
	More       bool         `json:"more"` // there are older messages than those that are told

	Coverage trail.Coverage `json:"coverage"`
	Summary  journey.Note   `json:"summary"` // the number of messages, as far as it is known

	Stops []journey.Stop `json:"stops"` // oldest first
	Notes []journey.Note `json:"notes"` // what stands out
	// Findings lists the problems of the topics of these messages, and of the groups that read them.
	Findings Findings `json:"findings"`
}

// Found is what somebody remembers in part. Whole keys only are in an index: parts of keys are looked for among
// messages that were refused, retried or given up.
type Found struct {
	What       string       `json:"what"`
	Answer     trail.Answer `json:"answer"`
	Reason     string       `json:"reason,omitempty"`
	FromMicros int64        `json:"fromMicros"`
	ToMicros   int64        `json:"toMicros"`

	Keys    []trail.FoundKey `json:"keys"`
	Tags    []trail.FoundTag `json:"tags"`    // of the last hour
	Guessed []string         `json:"guessed"` // keys that were looked for because others look like them

	Coverage trail.Coverage `json:"coverage"` // of the requested range
}

// Explanation says of a message, a key or a consumer group what its page says.
type Explanation struct {
	What  string        `json:"what"`
	Kind  string        `json:"kind"`  // message, key, group, nothing
	Title string        `json:"title"` // who or what it is, in a line
	Parts []Explanatory `json:"parts"`
	Page  string        `json:"page"` // where a person sees it
	Text  string        `json:"text"` // all of it, for a ticket; times are UTC
}

// Explanatory is one sentence of an explanation, and what it rests on.
type Explanatory struct {
	Text     string   `json:"text"`
	Evidence []string `json:"evidence"`
	Page     string   `json:"page,omitempty"` // with the evidence
}

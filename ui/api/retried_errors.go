package api

import "github.com/contrailmq/contrail/diagnostics/verdict"

// RetriedErrors counts by error the messages that a consumer group has retried and not dead-lettered, or that it has acknowledged despite
// an error. A message search with the same group and range, an error's ID and the state retried-after-error or acked-with-error lists
// that error's messages.
type RetriedErrors struct {
	Errors     []RetriedError `json:"errors"`     // the most frequent first
	Omitted    int            `json:"omitted"`    // number of rarer errors beyond the limit
	Examined   int            `json:"examined"`   // number of messages whose reports were read
	Truncated  bool           `json:"truncated"`  // whether older messages were not examined, so that the counts are lower bounds
	Recorded   bool           `json:"recorded"`   // whether the trail has any report of an application; if not, nothing is known
	FromMicros int64          `json:"fromMicros"` // start of the range, Unix µs
	ToMicros   int64          `json:"toMicros"`   // end of the range, Unix µs
	// a gap in the trail that may hide errors, so that the counts are lower bounds; absent if there is none
	Gap *verdict.Evidence `json:"gap,omitempty"`
}

// RetriedError is an error with the messages that were retried or acknowledged after it.
type RetriedError struct {
	Error       LetterError `json:"error"`       // as reported for the newest attempt
	Messages    int         `json:"messages"`    // number of messages
	FirstMicros int64       `json:"firstMicros"` // time of the oldest attempt, Unix µs
	LastMicros  int64       `json:"lastMicros"`  // time of the newest attempt, Unix µs
	Example     string      `json:"example"`     // ID of that attempt's message
}

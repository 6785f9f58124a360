package trail

import "context"

// SampleQuery selects the messages to sample. Internal topics are always excluded.
type SampleQuery struct {
	Topic, Group         string // empty for all
	FromMicros, ToMicros int64  // range of store times
	// Copies, if set to StateRetried or StateDead, samples a consumer group's retries or dead
	// letters instead, along with their original messages.
	Copies string
	// Parts is the number of intervals into which the range is divided. Only a short window of a busy interval is
	// read. If Parts is 0, a small default is used and the messages have the fields that comparisons need; otherwise
	// they have little more than their topic, tag and timestamps.
	Parts int
	// Windows, if not 0, overrides the default that applies when Parts is 0.
	Windows int
}

// Sample is a set of sampled messages, with the deliveries and settlements that may include them.
// The same query always returns the same sample.
type Sample struct {
	Answer   Answer
	Reason   string
	Messages []Message // only the fields that comparisons use are set
	Looked   SampleInfo
	// Deliveries and Settlements cover both Messages and First.
	Deliveries  []Delivery
	Settlements []Settlement
	// First holds the original messages of some of the sampled retries or dead letters.
	First []Message
	Parts []SamplePart
}

// SamplePart is one interval of the range. The window from LookedMicros to BehindMicros was read.
type SamplePart struct{ FromMicros, ToMicros, LookedMicros, BehindMicros int64 }

// SampleInfo describes how a sample was taken.
type SampleInfo struct {
	FromMicros int64 `json:"fromMicros"` // start of the range, in Unix microseconds
	ToMicros   int64 `json:"toMicros"`   // end of the range, in Unix microseconds
	// messages stored in the sampled topics during the range, counted in whole minutes
	Stored     uint64  `json:"messagesStored"`
	Messages   uint64  `json:"messages"`      // messages in the sample
	Share      float64 `json:"share"`         // approximate fraction of stored messages in the sample
	Moments    int     `json:"moments"`       // number of evenly spaced time windows that were read
	Topics     int     `json:"topics"`        // number of topics sampled; the busiest are chosen
	TopicsOf   int     `json:"topicsOf"`      // number of topics that had messages
	RowsRead   uint64  `json:"rowsRead"`      // rows that the store scanned
	TookMicros int64   `json:"elapsedMicros"` // duration of the query, in microseconds
}

// Samples takes samples of messages for comparison.
type Samples interface {
	Sample(ctx context.Context, q SampleQuery) (Sample, error)
}

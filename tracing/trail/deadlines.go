package trail

import (
	"context"
	"errors"
)

// ErrTooLarge is wrapped by the error of a query that exceeded the store's limit on memory or rows.
var ErrTooLarge = errors.New("the query is too large")

// ErrTimedOut is wrapped by the error of a query that exceeded the store's limit on time. The store may only have been busy.
var ErrTimedOut = errors.New("the query timed out")

// Deadlines counts the messages for which something did not happen in time.
type Deadlines interface {
	// Flows and IDHasher show in which fields the follow-ups of business IDs appear.
	Flows
	IDHasher() *IDHasher
	// Unconsumed counts the messages that the consumer group did not consume in time, as package fate defines that for
	// the message or one of its retries. Where a journal has a gap, an acknowledgment counts without its delivery. Messages
	// that an offset reset skipped in time, or that precede the group's starting offset, are left out. Those of lite topics
	// are unchecked.
	Unconsumed(ctx context.Context, q DeadlineQuery, group string) (Misses, error)
	// Unmatched counts the messages with a key that no message of the other topic had, from q.WithinMicros before the
	// message was stored until as long after it. Messages without a key are unchecked.
	Unmatched(ctx context.Context, q DeadlineQuery, otherTopic string) (Misses, error)
	// Subscriptions returns the subscriptions with which a group received messages of a topic in a time range, as
	// deliveries record them.
	Subscriptions(ctx context.Context, topic, group string, fromMicros, toMicros int64) ([]string, error)
	// Settles reports whether a group acknowledged any message of a topic in a time range, or failed to consume one.
	Settles(ctx context.Context, topic, group string, fromMicros, toMicros int64) (bool, error)
}

// A DeadlineQuery selects the messages of a topic whose deadline is from FromMicros up to, but not including, ToMicros.
// A message's deadline is WithinMicros after it was stored in the topic.
type DeadlineQuery struct {
	Topic                              string
	Tags                               []string // empty for all tags
	FromMicros, ToMicros, WithinMicros int64
	OtherTag, KeyPrefix                string   // for Unmatched, as in a FollowUp
	Fields, OtherFields                []string // for Unmatched, as Fields and NextFields in a FollowUp
	Examples                           int      // the most examples to return
	// UncertainUntilMicros makes a message that was stored until then uncertain instead of missed. It applies to business IDs.
	UncertainUntilMicros int64
}

// FollowUp returns where Unmatched expects the keys or business IDs.
func (q *DeadlineQuery) FollowUp(otherTopic string) FollowUp {
	return FollowUp{In: []FlowStep{{Topic: otherTopic, Tag: q.OtherTag}}, KeyPrefix: q.KeyPrefix, Fields: q.Fields, NextFields: q.OtherFields}
}

// Misses is the result of a DeadlineQuery. Copies with the same message ID count once.
type Misses struct {
	Minutes   []MissCount // in order, without the minutes that have no message
	Unchecked uint64      // messages that are not counted because the check does not apply to them
	// Uncertain counts the messages that are left out because their follow-up may be a message whose business IDs are not indexed.
	Uncertain uint64
	Examples  []Message // some of the latest messages that missed their deadline
	Coverage  Coverage  // of the whole time range on which the counts depend
}

// A MissCount counts the messages whose deadline is in one minute.
type MissCount struct {
	AtMicros      int64 // start of the minute
	Total, Missed uint64
}

// Sum returns the counts of all minutes together.
func (m *Misses) Sum() (total, missed uint64) {
	for _, c := range m.Minutes {
		total, missed = total+c.Total, missed+c.Missed
	}
	return total, missed
}

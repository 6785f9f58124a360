package trail

import "context"

// A Counter aggregates a consumer group's records in the store. The size of its results does not depend on the number of
// messages. Its spans must be in different queues of one broker group.
//
// CountChains, CountSendBacks and CountRecords only save reading records. A store without a server returns errors.ErrUnsupported.
type Counter interface {
	// CountChains summarizes the copies that of selects. Chains with a copy from untilMicros or later are irregular.
	CountChains(ctx context.Context, q LedgerQuery, of *Origins, untilMicros int64) (Chains, error)
	// CountSendBacks counts the period's send-backs in the spans, whose offsets must each have one delivery and one
	// acknowledgment.
	CountSendBacks(ctx context.Context, q SendBackQuery) (SendBacks, error)
	// CountRecords summarizes the period's deliveries and settlements in the spans, by queue and outcome.
	CountRecords(ctx context.Context, q LedgerQuery, spans []Span) ([]RecordCount, error)
	// CountTags counts the messages that a broker group stored in the period, for up to MaxTags tags.
	CountTags(ctx context.Context, q LedgerQuery, broker string) (map[string]int64, error)
	// CountFailed counts the messages that the group has failed since the start of the period. It groups them by log
	// position, into buckets that start at the given bounds.
	CountFailed(ctx context.Context, q LedgerQuery, bounds []int64) ([]FailedCount, error)
	// Moves returns up to HistoryRows of the period's resets, rewinds and first offsets, in the order of each log.
	Moves(ctx context.Context, q LedgerQuery) ([]Settlement, error)
}

// MaxTags limits the result of Counter.CountTags.
const MaxTags = 10_000

// Chains summarizes the messages that have copies. A regular chain has one copy for each attempt, all in the first retry
// queue for consumers that pull. No copy of it was resent or replayed, and none is still waiting to become due.
type Chains struct {
	Messages, Dead, Irregular int64
	Retries                   Range // includes the offsets of their copies in the retry queue
	Failed                    int64 // checksum of the offsets of the retries that failed again; 0 if there are none
}

// A SendBackQuery selects send-backs.
type SendBackQuery struct {
	LedgerQuery
	Spans      []Span
	LateMicros int64 // the time from a delivery to its acknowledgment that counts as late
	// If Of is not nil, only the copies that it selects for Originals count.
	Of        *Origins
	Originals LedgerQuery
}

// SendBacks summarizes the offsets that were sent back.
type SendBacks struct {
	Messages, Late int64
	Checksum       int64 // as in Chains.Failed
}

// A RecordCount summarizes the deliveries in a span, or its settlements with one outcome.
type RecordCount struct {
	Outcome  string // empty for deliveries
	Whole    bool   // they include each offset of the span exactly once
	Filtered int64  // messages in the span that the broker filtered out
	Unlisted bool   // a delivery does not list all offsets that it filtered out
	Inexact  bool   // such a delivery crosses an end of the span, so Filtered may be too low
}

// A FailedCount counts messages that have a retry or a dead letter.
type FailedCount struct {
	Broker   string
	Bound    int64
	Dead     bool // their newest copy is a dead letter
	Messages int64
}

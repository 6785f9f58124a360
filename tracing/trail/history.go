package trail

import (
	"context"
	"time"
)

// HistoryRows is the maximum number of rows of one kind that a bulk query returns as a list.
const HistoryRows = 50_000

// A History returns the rows of a past time range in bulk, for package review to analyze. A row that is passed to a
// callback is valid only during the call.
type History interface {
	Ledger
	// Past returns the coverage of a time range, and the leaders of each broker group from the start of that range on.
	Past(ctx context.Context, fromMicros, toMicros int64) (Past, error)
	// Period visits the totals of a time range whose bounds are multiples of CellMicros, and returns their number.
	Period(ctx context.Context, q HistoryQuery, visit PeriodVisitor) (rows int64, err error)
	// AtOffsets visits the messages of a time range that are in the spans of one broker group, ordered by queue and
	// offset. If the topic was deleted and recreated, it visits the newest message at each offset. ID and Keys are set
	// only if identify is true.
	AtOffsets(ctx context.Context, q LedgerQuery, spans []Span, identify bool, visit func(*Message) error) error
	// Gather visits the messages at the chosen offsets of many queues, and each choosing group's records of them, within a time
	// range. It may visit other rows too. It sets the names, and the fields that AtOffsets, Deliveries and Settlements set.
	Gather(ctx context.Context, fromMicros, toMicros int64, chosen []Chosen, visit GatherVisitor) error
	// Failures visits the messages that were retried or dead-lettered in a time range, oldest first. Topic is the retry
	// or dead-letter topic, even for a retry that was parked first. If limit is not 0, it may stop after limit messages
	// of each of the two kinds, but need not.
	Failures(ctx context.Context, q HistoryQuery, limit int, visit func(*Copies) error) error
	// CountFailures counts the messages that Failures visits. It sets only Topic, OriginTopic, PopGroup and Count.
	CountFailures(ctx context.Context, q HistoryQuery, visit func(*Copies) error) error
	// Repeats visits the messages that producers stored more than once in a time range, with the same ID, body length
	// and BodySum. Unlike the other methods, it reads every message of the range.
	Repeats(ctx context.Context, q HistoryQuery, visit func(*Copies) error) error
}

// Chosen holds some offsets of a queue, which concern one consumer group.
type Chosen struct {
	QueueRef
	Group   string
	Offsets Offsets
}

// A GatherVisitor receives rows in no particular order.
type GatherVisitor struct {
	Message    func(*Message) error
	Delivery   func(*Delivery) error
	Settlement func(*Settlement) error
}

// A HistoryQuery selects rows from FromMicros up to, but not including, ToMicros.
type HistoryQuery struct {
	FromMicros, ToMicros int64
	Group                string   // restricts deliveries, settlements and failures to one consumer group; empty for all
	Topic                string   // restricts failures and repeats to the messages of one topic; empty for all
	Broadcasting         []string // groups whose repeated deliveries are of no interest
	Nearby               bool     // repeats that were stored more than NearbyRepeats apart may be left out
	Sends                int64    // the approximate number of sends in the range, if known
}

// NearbyRepeats exceeds the time for which clients retry a send by default.
const NearbyRepeats = 15 * time.Second

// Past describes the evidence for a time range.
type Past struct {
	Coverage Coverage
	// Leaders has an entry for every broker group that has shipped rows. For a single node it lists
	// the periods in which the node was running. A list is empty if no such events were recorded.
	Leaders map[string][]Leadership
	// BornMicros is when the cluster or the single node first started, or 0 if that is unknown.
	BornMicros int64
}

// A PeriodVisitor receives the totals of a time range, by cells of CellMicros. Its functions are called one at a time,
// in the order of the fields. Settlements come in no particular order, and the other rows oldest first.
type PeriodVisitor struct {
	// Event receives the events about groups, topics and messages that were deleted unread, possibly more than once.
	Event func(*Event)
	// Tally receives the counts of the messages that producers sent. All lite topics of a topic count as one queue.
	Tally func(*Tally)
	// Delivery receives a group's deliveries in one queue as a single row, with the time of the first, if they are contiguous and
	// repeat no offset. Otherwise it receives them individually, or merged in that way by cells. No row spans the deletion of a
	// topic or a group by more than a cell. Only the queue, the group, the subscription, the offsets, the counts and the time are set.
	Delivery func(*StoredDelivery)
	// Settlement receives the adjacent acknowledgments of a cell as one row, with the time of the last. All send-backs of
	// a cell become one row, whose range also includes the offsets between them. Lease changes are omitted.
	Settlement func(*Settlement)
}

// Copies is a message with the number of its stored copies. Its store time is that of the first copy.
type Copies struct {
	Message
	Count      int64
	LastMicros int64
}

package trail

import "context"

// A Ledger reads what one consumer group did with the messages of one topic, in bulk, for package reconcile. Results
// are in no particular order unless a method says so, and may contain a row twice. A row that is passed to a callback
// is valid only during the call.
type Ledger interface {
	Counter
	// Basis returns the state of the evidence from the start of the period until now.
	Basis(ctx context.Context, q LedgerQuery) (Basis, error)
	// Stored tallies the period's messages by queue and by intervals that start at multiples of stepMicros. If
	// stepMicros is 0, it tallies by queue only. The result is ordered by broker group, queue and offset.
	Stored(ctx context.Context, q LedgerQuery, stepMicros int64) ([]Tally, error)
	// Cells aggregates the group's deliveries and settlements in the period, by intervals that start at multiples of
	// stepMicros. If spans is not nil, it may omit the cells that do not overlap them.
	Cells(ctx context.Context, q LedgerQuery, spans []Span, stepMicros int64, visit func(*Cell) error) error
	// CountCopies counts the group's retries, dead letters and other copies of messages of the topic, from the start of
	// the period until now. It divides the log positions of their originals into ranges of the given width.
	CountCopies(ctx context.Context, q LedgerQuery, width int64) ([]CopyCount, error)
	// Derived visits the copies that of selects, among those that CountCopies counts. Loose copies are visited oldest
	// first.
	Derived(ctx context.Context, q LedgerQuery, of *Origins, visit func(*Link) error) error
	// Originals visits the originals of the copies that Derived visits, if they were stored in the period. It matches
	// them by log position or, if of is nil, by message ID.
	Originals(ctx context.Context, q LedgerQuery, of *Origins, visit func(*Link) error) error
	// Messages visits the messages in the spans that were stored in the period. It sets only QueueID, QueueOffset,
	// AppendedMicros and Tag.
	Messages(ctx context.Context, q LedgerQuery, spans []Span, visit func(*Message)) error
	// Deliveries visits the group's deliveries in the period that overlap the spans. It may visit others too. A delivery
	// can be visited several times, each time for another part of its range. It sets only the queue, the range, the
	// client, the protocol, the time and the fields about filtering.
	Deliveries(ctx context.Context, q LedgerQuery, spans []Span, visit func(d *Delivery, part Range) error) error
	// Settlements is like Deliveries. It sets only the queue, the range, the outcome, the client, the time and the position.
	Settlements(ctx context.Context, q LedgerQuery, spans []Span, visit func(s *Settlement, part Range) error) error
	// Subscriptions returns the subscriptions with which a group received messages of a topic in a time range, as
	// deliveries record them.
	Subscriptions(ctx context.Context, topic, group string, fromMicros, toMicros int64) ([]string, error)
	// Identify visits the messages at the given offsets of a span. It sets only QueueOffset, ID, Keys, Tag and
	// AppendedMicros.
	Identify(ctx context.Context, q LedgerQuery, span Span, offsets []int64, visit func(*Message)) error
	// WithKeys visits each message that was stored in the period with one of the keys, once for each such key. That
	// includes the scheduled and half messages for the topic. It sets only the location, ID, Tag, Timing and
	// AppendedMicros.
	WithKeys(ctx context.Context, q LedgerQuery, keys []string, visit func(key string, m *Message) error) error
}

// A LedgerQuery selects rows from FromMicros up to, but not including, ToMicros.
type LedgerQuery struct {
	Topic, Group         string
	FromMicros, ToMicros int64
}

// RetryTopics returns the topics from which the group receives copies of the topic's messages: the one for consumers
// that pull, and then the current and the former one for consumers that pop.
func (q *LedgerQuery) RetryTopics() []string {
	own := RetryPrefix + q.Group
	return []string{own, own + "+" + q.Topic, own + "_" + q.Topic}
}

// A Basis describes the evidence for a reconciliation.
type Basis struct {
	Coverage        Coverage
	ShippedToMicros int64
	// Events holds the deletions of the topic, and those of messages that the group had not consumed, oldest first.
	Events   []Event
	Repeated RepeatedSends // in the period
}

// A Span is a range of offsets in one queue. The spans that are passed to one call of a Ledger must be in the same
// broker group.
type Span struct {
	Broker  string
	QueueID int32
	Range
}

// CellMicros is the length of the intervals for which the trail keeps totals. A query whose bounds and step are
// multiples of it reads no individual rows.
const CellMicros = 5_000_000

// A Tally summarizes the messages that one queue stored in an interval.
type Tally struct {
	QueueRef
	Range                         // from their lowest offset to the one after their highest
	Messages                int64 // number of rows
	Whole                   bool  // the trail has each offset of the range exactly once
	FirstMicros, LastMicros int64 // the earliest and the latest store time
	Positions               Range // range of their log positions
}

// A Cell summarizes one consumer's deliveries, or its settlements with one outcome, in one queue and interval.
type Cell struct {
	Span                           // from their lowest offset to the one after their highest
	Outcome                 string // empty for deliveries
	Client                  string
	Protocol, Subscription  string // of deliveries
	Whole                   bool   // they include each offset of the range exactly once
	Filtered                bool   // the broker filtered some of them out
	FirstMicros, LastMicros int64
}

// Origins selects copies by the log position of their original, which is encoded in Message.OriginID.
//
// A nil *Origins selects the loose copies instead, which have to be matched by message ID. A copy is loose if it, or
// any other copy with the same ID, does not identify its original. That happens if a client stores a retry itself, or
// has forwarded a retry with its properties to the topic.
type Origins struct {
	Broker    string
	Positions Range
	Only      []int64 // if not nil, only these positions
	Minutes   []int64 // the minutes in which the copies were stored, as in CopyCount
}

// A CopyCount counts the copies that were stored in one minute and whose originals are in one range of a log.
type CopyCount struct {
	Broker   string
	Loose    bool  // these copies do not identify their originals
	Position int64 // start of the range
	Minute   int64 // in Unix seconds
	Copies   int64
}

// A Link holds the fields of a Message that connect a copy to the message from which the broker derived it.
type Link struct {
	ID, OffsetID, OriginID      string // set only for loose copies and their originals
	ResentFrom, ResentChange    string
	Broker, Topic, Tag          string
	QueueID, ReconsumeTimes     int32
	QueueOffset, AppendedMicros int64
	Position, OriginPosition    int64
}

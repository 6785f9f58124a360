package trail

import "context"

// StoredMessage is a Message plus the columns that are written to the store but not returned by queries.
type StoredMessage struct {
	Message
	Carrier   Carrier // format of the incoming trace context
	RawTrace  string  // original trace ID, if it is not a 128-bit number (sw8)
	StoreKey  string  // store host and port in hex; the offset message ID is this followed by the position
	SealedSum uint32  // if not 0, it is stored instead of BodySum; see IDHasher.SealSum
}

// StoredDelivery is a Delivery plus the columns that are written to the store but not returned by queries.
type StoredDelivery struct {
	Delivery
	AgainTo int64 // offsets in [From, AgainTo) had been delivered to the group before
}

// StoredSettlement is a Settlement plus the columns that are written to the store but not returned
// by queries.
type StoredSettlement struct {
	Settlement
	AgainTo int64 // offsets in [From, AgainTo) had been settled before
}

// StoredStep is a Step plus the columns that are written to the store but not returned by queries.
type StoredStep struct {
	Step
	RecordedMicros int64 // when the broker stored the step; AtMicros may come from a client's clock, or be 0
}

// Sink receives rows as they are derived. A row and its strings are valid only during the call.
type Sink interface {
	Message(*StoredMessage)
	Delivery(*StoredDelivery)
	Settlement(*StoredSettlement)
	Step(*StoredStep)
	Event(*Event)
}

// A TallySink is a Sink that also accepts messages in bulk.
type TallySink interface {
	Sink
	// Tally counts messages that are in one queue and have the same producer, tag and timing. m describes them, and has
	// their highest offset.
	Tally(m *Message, messages, bodyBytes int64)
}

// Block is a Sink that collects rows for one write.
type Block interface {
	Sink
	Rows() int
	Bytes() int // approximate memory use
	Reset()
}

// Writer writes blocks to the store. Writes are idempotent: repeating a write with the same token succeeds
// and has no effect, so a caller that does not know whether a write succeeded can retry it.
type Writer interface {
	NewBlock() Block
	Write(ctx context.Context, token string, b Block) error
	Record(ctx context.Context, token string, blocks []Shipped) error // writes rows to ship_log
	Recorded(ctx context.Context, token string) (bool, error)         // reports whether Record stored the token

	// LastCut returns the newest cut of a broker group's log, or a cut with Seq 0 if there is none.
	// A replicated store may return a stale cut.
	LastCut(ctx context.Context, broker, group string) (Cut, error)
	// Decide proposes a cut and returns the newest one. The first proposal for each Seq wins, and later
	// ones have no effect. The caller may continue shipping only if the returned cut has its own Mark.
	Decide(ctx context.Context, c Cut) (Cut, error)

	// NewestOfLog returns how much of a broker group's log is stored. It ignores rows outside complete blocks that are
	// older than sinceMicros.
	NewestOfLog(ctx context.Context, broker string, sinceMicros int64) (Newest, error)
	// NewestOfJournal returns how much of a node's delivery journal is stored. An empty node matches all nodes.
	NewestOfJournal(ctx context.Context, node, broker string) (Newest, error)
}

// Newest describes the newest records of a log or journal that a store has. Fields are 0 if there are none.
type Newest struct {
	Position int64 // end of the newest complete block: a log position or journal sequence number
	Micros   int64 // time of that block's newest record

	// These describe the newest row after that block, which an interrupted write has left.
	RowPosition int64 // one more than its log position; 0 for the journal
	RowMicros   int64
}

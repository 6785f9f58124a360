package journal

// Kind is the type of a record.
type Kind byte

// Record kinds.
const (
	KindString     Kind = 1
	KindDelivery   Kind = 2
	KindEntryTimes Kind = 3
	KindEvent      Kind = 4
)

// Event kinds that other packages query for. Codes lists all kinds.
const (
	EventKindTopic         = "topic"
	EventKindDeletedUnread = "deleted-unread" // retention deleted messages that a consumer group had not consumed
)

// Detail keys of the RetentionChanged and TopicChanged events that change a retention. Both are in milliseconds.
const (
	DetailKeptFor = "keptForMillis" // the retention that was in effect before
	DetailKeepFor = "keepForMillis" // the one that is in effect now
)

// Detail keys of an UnreadLiteDeleted event, which covers all lite topics of a parent topic. They
// hold the broker group and the position at which its log now starts.
const (
	DetailBroker = "broker"
	DetailBefore = "logBeginsAt"
)

// MaxSkipped is the maximum number of filtered-out offsets stored in one Delivery.
const MaxSkipped = 64

// MaxString is the maximum length of a string in a record, in bytes. Longer strings are truncated.
const MaxString = 4096

// Delivery is a contiguous range of a queue that was delivered to one client of a consumer group.
type Delivery struct {
	Topic, Group, Client, Addr, Language, Version, Protocol, Subscription string

	QueueID         int32
	From, To        int64 // queue offsets; To is exclusive
	RequestedMicros int64 // when the request was read
	SentMicros      int64 // when the response was passed to the connection
	WaitedMicros    int64 // time spent waiting in a long poll
	Messages        uint32
	Filtered        uint32
	Bytes           uint64
	Attempt         uint16
	Skipped         []int64 // queue offsets in the range that were filtered out, at most MaxSkipped
}

// EntryTimes records when a log entry reached each stage on this node, in microseconds since the
// epoch, or 0 if unknown. An entry is committed once a majority of replicas have it.
type EntryTimes struct {
	Index                                                      uint64
	AppendedMicros, SyncedMicros, CommittedMicros, AckedMicros int64

	// Slowest is the replica that was furthest behind when the entry was committed. It is 0 if
	// unknown or if there is only one replica.
	Slowest uint64
}

// Event is something that happened to the broker or to a client.
type Event struct {
	AtMicros                         int64
	Kind                             string // a key of Codes, such as "connect" or "rebalance"
	Topic, Group, Client, Addr, Text string
	Count                            uint32
	Detail                           map[string]string // at most 16 entries
}

// Record is a record returned by a Reader. Only the field that corresponds to Kind is valid.
// Delivery.Skipped is valid only until the next record is read.
type Record struct {
	Seq      uint64
	Kind     Kind
	Delivery Delivery
	Times    EntryTimes
	Event    Event
}

// Gap is a range of sequence numbers that cannot be read.
type Gap struct {
	From, To uint64 // To is exclusive
}

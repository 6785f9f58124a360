package trail

import (
	"context"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Answer is the outcome of a query. It distinguishes an empty result from missing evidence and from
// failure.
type Answer string

// Values of Answer.
const (
	Found       Answer = "found"
	Nothing     Answer = "nothing"      // no rows match, and the evidence is complete
	Failed      Answer = "failed"       // the query failed; Reason has the error
	NotRecorded Answer = "not-recorded" // the rows may be missing or expired; Reason says why
)

// Query selects messages. The time range is required. Other fields do not filter if they are empty.
type Query struct {
	// Topic matches messages that are stored in the topic or are waiting in an internal topic to be
	// delivered to it. State, one of the State constants, narrows the match.
	Topic, ID, Key, Tag, ProducerGroup, Client, Group string
	// Field says where Key is searched: only among the message keys if it is empty, only in that field of the business IDs
	// if it names one, and everywhere if it is AnyField.
	Field string
	// Shift, if not 0, searches the business IDs for another form of Key, as in a PrefixChange. Field must not be empty.
	Shift                int64
	Trace                string // a trace ID in any form; see TraceIDsOf
	State                string
	Error                string // the ID of an error that a handler has reported
	StoredIn             string // the exact topic in which the copy is stored
	FromMicros, ToMicros int64
	Limit                int    // at most 1000; the default is 100
	Buckets              int    // of the histogram; the default is 60, and a negative number omits it
	Before               string // pagination cursor, from Matches.Next
}

// Values of Query.State. With StateRetried and StateDead, Query.Topic also matches the topic from
// which the group consumed the message.
const (
	StateScheduled = "scheduled" // not yet due and not canceled; excludes retries
	StateFired     = "fired"     // scheduled, and stored in its topic when it became due
	StateCancelled = "cancelled" // scheduled, then canceled
	StateRetried   = "retried"   // in a group's retry topic, or parked on its way there
	StateDead      = "dead"      // a dead letter
	// a half message, whether open, decided or discarded; excludes the copy that a commit creates
	StateHalf = "half"
	// a message that a group acknowledged although its handler reported an error
	StateSwallowed = "acked-with-error"
	// StateRetriedAfterError selects the messages that the query's group has retried after a reported error, and has not dead-lettered.
	StateRetriedAfterError = "retried-after-error"
)

// States lists the valid values of Query.State.
var States = []string{StateScheduled, StateFired, StateCancelled, StateRetried, StateDead, StateHalf, StateSwallowed, StateRetriedAfterError}

// Matches is the result of a message search.
type Matches struct {
	Answer        Answer    `json:"answer"`           // found, nothing, failed or not-recorded
	Reason        string    `json:"reason,omitempty"` // why the search failed or the evidence is missing
	Messages      []Message `json:"messages"`         // matching messages, newest first
	Next          string    `json:"next,omitempty"`   // cursor for the next page; absent on the last page
	RowsRead      uint64    `json:"rowsRead"`         // rows that the store scanned
	BytesRead     uint64    `json:"bytesRead"`        // bytes that the store scanned
	ElapsedMicros int64     `json:"elapsedMicros"`    // duration of the search, in microseconds
	Histogram     []Bucket  `json:"histogram"`        // number of matches over time
	Coverage      Coverage  `json:"coverage"`         // how complete the evidence is
	// Where business IDs could not be searched; only if a key was searched, and was not found or was found as a business ID.
	Unindexed []UnindexedRange `json:"unindexed,omitempty"`
}

// Bucket is one bar of a histogram.
type Bucket struct {
	AtMicros int64  `json:"atMicros"` // start of the bucket, in Unix microseconds
	Count    uint64 `json:"count"`    // number of messages
}

// Lifecycle is everything that the trail recorded about one message.
type Lifecycle struct {
	Answer      Answer       `json:"answer"`           // found, nothing, failed or not-recorded
	Reason      string       `json:"reason,omitempty"` // why the query failed or evidence is missing
	Messages    []Message    `json:"messages"`         // stored copies of the message, oldest first
	Deliveries  []Delivery   `json:"deliveries"`       // deliveries that included a copy
	Settlements []Settlement `json:"settlements"`      // acks and other outcomes that included a copy
	Steps       []Step       `json:"steps"`            // other steps, such as client trace reports
	// What applications have reported about the calls of their handlers. No report does not mean no error.
	Attempts       []Attempt `json:"attempts,omitempty"`
	AttemptsFailed bool      `json:"attemptsFailed,omitempty"` // whether those reports could not be read
	// Whether the message has more reports than are read, so that the oldest are left out.
	AttemptsCut bool      `json:"attemptsCut,omitempty"`
	Events      []Event   `json:"happenings"`  // related events, such as rebalances of its groups
	NotRecorded []Shipped `json:"notRecorded"` // holes in the trail during the lifecycle
	TraceID     string    `json:"traceId"`     // incoming trace ID, or one derived from the message ID
	// time up to which the trail is complete, in Unix microseconds
	ShippedTo   int64       `json:"shippedToMicros"`
	SenderClock SenderClock `json:"senderClock"` // estimate of the producer's clock error
	// Offset resets and rewinds that explain why a copy was delivered to a group again.
	Rewinds  []Settlement `json:"rewinds"`
	Coverage Coverage     `json:"coverage"` // how complete the evidence is
}

// AboutTopic is the kind of events about the creation, change or deletion of a topic.
const AboutTopic = journal.EventKindTopic

// DeletedUnread is the kind of events about messages that retention deleted before a group consumed them.
const (
	DeletedUnread = journal.EventKindDeletedUnread
	DetailBefore  = journal.DetailBefore // for lite topics, the detail key of the log position before which messages were deleted
)

// Reset describes an offset reset, as recorded in an event's details. Events from older versions
// lack these details.
type Reset = journal.Reset

// AboutReset is the kind of the events that record an offset reset.
const AboutReset = journal.EventKindReset

// ResetOf returns the offset reset that an event describes, if any.
func ResetOf(h *Event) (Reset, bool) {
	if h.Kind != AboutReset {
		return Reset{}, false
	}
	return journal.ResetOf(h.Detail)
}

// DeletesCopy reports whether e records that retention deleted one of the copies from its queue before a group consumed it.
func (l *Lifecycle) DeletesCopy(e *Event) bool {
	return e.Code() == UnreadDeleted &&
		slices.ContainsFunc(l.Messages, func(m Message) bool { return l.UnreadMicros(&m, e.Group) == e.AtMicros })
}

// UnreadMicros returns when retention deleted a copy that the group had not consumed, or 0 if no
// such deletion is recorded.
func (l *Lifecycle) UnreadMicros(m *Message, group string) int64 {
	for i := range l.Events {
		h := &l.Events[i]
		if h.Kind != DeletedUnread || h.Group != group || h.Topic != m.Topic || h.AtMicros < m.AppendedMicros ||
			h.Detail[DetailBroker] != "" && h.Detail[DetailBroker] != m.Broker {
			continue
		}
		if text := h.Detail[DetailBefore]; text != "" {
			begin, err := strconv.ParseInt(text, 10, 64)
			if err == nil && m.Position < begin && m.Broker == h.Detail[DetailBroker] && len(l.NotRecorded) == 0 {
				return h.AtMicros
			}
			continue
		}
		fields := h.Fields()
		from, _ := strconv.ParseInt(fields["firstOffset"], 10, 64)
		to, err := strconv.ParseInt(fields["lastOffset"], 10, 64)
		if err == nil && fields["queue"] == strconv.Itoa(int(m.QueueID)) &&
			from <= m.QueueOffset && m.QueueOffset <= to {
			return h.AtMicros
		}
	}
	return 0
}

// DeletedMicros returns when the copy was removed by the deletion of its topic, or 0 if no such deletion is recorded.
func (l *Lifecycle) DeletedMicros(m *Message) int64 {
	for i := range l.Events {
		if h := &l.Events[i]; h.Kind == AboutTopic && h.Code() == TopicDeleted && h.Topic == m.Topic &&
			h.AtMicros > m.AppendedMicros {
			return h.AtMicros
		}
	}
	return 0
}

// Rate counts the messages of one topic or consumer group in one time bucket.
type Rate struct {
	AtMicros int64   `json:"atMicros"`  // start of the bucket, in Unix microseconds
	Topic    string  `json:"topic"`     // topic that was counted
	Group    string  `json:"group"`     // consumer group; empty for stored messages
	Step     string  `json:"step"`      // what was counted: store, deliver or ack
	Count    uint64  `json:"count"`     // number of messages
	Bytes    uint64  `json:"bytes"`     // total size of the messages
	P50      float64 `json:"p50Micros"` // median latency of the step, in microseconds
	P99      float64 `json:"p99Micros"` // 99th percentile latency of the step, in microseconds
}

// Status describes the health of the trail: its store and how far shipping has progressed.
type Status struct {
	StoreUp   bool   `json:"storeUp"`   // whether the store is reachable
	StoreText string `json:"storeText"` // the store's engine and version, or why it is unavailable
	// queries see everything recorded up to this time, in Unix microseconds
	ShippedToMicros int64 `json:"shippedToMicros"`
	// How far the trail is behind the broker, in microseconds. Rows that are only being held until the next query do
	// not count.
	LagMicros       int64  `json:"lagMicros"`
	LagEntries      uint64 `json:"lagEntries"`      // committed log entries that have not been shipped
	RowsShipped     uint64 `json:"rowsShipped"`     // rows written to the store
	RowsNotRecorded uint64 `json:"rowsNotRecorded"` // rows lost before they could be written
	// When this process detected that the machine had crashed or lost power while the store was open, in Unix
	// microseconds; 0 if that did not happen. An unknown number of earlier rows may be lost.
	CutMicros       int64  `json:"cutMicros"`
	LastError       string `json:"lastError"`       // most recent shipping error; empty if none
	LastErrorMicros int64  `json:"lastErrorMicros"` // time of that error, in Unix microseconds
	// why shipping has stopped, such as an unreadable checkpoint; empty while it runs
	Stopped string `json:"stopped"`
	// whether this node leads a replicated broker group and ships its log
	ShipsLog bool `json:"shipsLog"`
	// the copies of the trail in a cluster with embedded engines; empty on a single node and with a ClickHouse server
	Replicas []Replica `json:"replicas"`
}

// Replica describes one node's copy of the trail.
type Replica struct {
	Node string `json:"node"` // name of the node that stores the copy
	// current, behind (recent rows are missing), refilling (it has a gap that the other replica may fill) or down
	State   string `json:"state"`
	Queried bool   `json:"queried"` // whether the responding node sends its queries to this replica
}

// Values of Replica.State.
const (
	ReplicaCurrent   = "current"
	ReplicaBehind    = "behind"
	ReplicaRefilling = "refilling"
	ReplicaDown      = "down"
)

// Schedule lists scheduled messages.
type Schedule interface {
	// Scheduled returns up to q.Limit scheduled messages that have not been canceled, earliest due
	// first. It ignores the query's time range and state. Messages stored before the trail's
	// retention period are not included. The histogram counts messages by due time.
	Scheduled(ctx context.Context, q Query) (Matches, error)
}

// MaxLifecycles limits the IDs in a call to Reader.Lifecycles.
const MaxLifecycles = 25

// Reader queries the trail within the Scope for which a Source has returned it. Code that needs only a part of it accepts one of the
// embedded interfaces.
type Reader interface {
	BusinessIDs
	Changes
	Finder
	Flows
	Groups
	Handlers
	History
	IDLookups
	Leaders
	Priorities
	RefusedMessages
	Samples
	Schedule
	Selector
	TopicEvents
	TrafficReader

	Search(ctx context.Context, q Query) (Matches, error)
	Lifecycle(ctx context.Context, id string) (Lifecycle, error) // by UNIQ_KEY or offset message ID
	// Lifecycles returns the lifecycle of each of up to MaxLifecycles IDs, without SenderClock. The IDs share their
	// queries. It does not wait for unshipped records. found may hold the complete result of a search for their key up to
	// the present, which saves looking most copies up again.
	Lifecycles(ctx context.Context, ids []string, found ...Message) []Lifecycle
	Events(ctx context.Context, fromMicros, toMicros int64, limit int, without ...string) ([]Event, error)
	// Refusals returns rejected requests, newest first. Rejections that differ only in IDs, numbers
	// and client are merged into one event, which has the time of the newest and a DetailSince
	// detail. An empty topic or group does not filter.
	Refusals(ctx context.Context, fromMicros, toMicros int64, limit int, topic, group string) ([]Event, error)
	Rates(ctx context.Context, fromMicros, toMicros, stepMicros int64, topic, group string) ([]Rate, error)
	// Coverage describes the evidence for a time range. A failure is reported as a gap.
	Coverage(ctx context.Context, fromMicros, toMicros int64) Coverage
	Status() Status
}

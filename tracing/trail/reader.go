package trail

import (
	"context"
	"strconv"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Answer says how an answer is to be read: four-valued, never a guess.
type Answer string

// Answers.
const (
	Found       Answer = "found"
	Nothing     Answer = "nothing"      // asked everywhere, there is none
	Failed      Answer = "failed"       // the store did not answer; Reason says what it said
	NotRecorded Answer = "not-recorded" // or expired: the store cannot know; Reason says why
)

// Query finds messages. Empty fields do not filter. Times are required.
type Query struct {
	// Topic finds what was stored in it and what waits in a parking topic for it. State, one of the states below,
	// narrows that.
	Topic, ID, Key, Tag, ProducerGroup, Client, Group string
	Trace                                             string // as TraceIDOf gives it
	State                                             string
	FromMicros, ToMicros                              int64
	Limit                                             int    // at most 1000; 0: 100
	Before                                            string // cursor: the last answer's Next
}

// States of a Query. With StateRetried and StateDead its topic is also the one that the group consumed.
const (
	StateScheduled = "scheduled" // it waits until it is due, and is not cancelled; retries are not counted in
	StateFired     = "fired"     // it was scheduled, and was stored in its topic when it was due
	StateCancelled = "cancelled" // it was scheduled, and was cancelled
	StateRetried   = "retried"   // a retry copy: in a group's retry topic, or waiting for it
	StateDead      = "dead"      // a dead letter
	// a half message: open, decided or given up; those in its topic that were committed are in no such state
	StateHalf = "half"
)

// States are all of them.
var States = []string{StateScheduled, StateFired, StateCancelled, StateRetried, StateDead, StateHalf}

// Matches answers a Query, newest first.
type Matches struct {
	Answer        Answer    `json:"answer"`
	Reason        string    `json:"reason,omitempty"`
	Messages      []Message `json:"messages"`
	Next          string    `json:"next,omitempty"` // cursor of the next page
	RowsRead      uint64    `json:"rowsRead"`
	BytesRead     uint64    `json:"bytesRead"`
	ElapsedMicros int64     `json:"elapsedMicros"`
	Histogram     []Bucket  `json:"histogram"`
	Coverage      Coverage  `json:"coverage"`
}

// Bucket is a count at a time.
type Bucket struct {
	AtMicros int64  `json:"atMicros"`
	Count    uint64 `json:"count"`
}

// Life is everything recorded of one message.
type Life struct {
	Answer      Answer       `json:"answer"`
	Reason      string       `json:"reason,omitempty"`
	Messages    []Message    `json:"messages"` // copies of one identity, oldest first
	Deliveries  []Delivery   `json:"deliveries"`
	Settlements []Settlement `json:"settlements"`
	Steps       []Step       `json:"steps"`
	Happenings  []Happening  `json:"happenings"`  // rebalances and connects of its groups within its life
	NotRecorded []Shipped    `json:"notRecorded"` // holes that overlap its life
	TraceID     string       `json:"traceId"`
	ShippedTo   int64        `json:"shippedToMicros"` // the trail is complete up to here
	SenderClock SenderClock  `json:"senderClock"`
	// Rewinds moved a group's offset back to a copy, or before it, between two deliveries of that copy.
	Rewinds  []Settlement `json:"rewinds"`
	Coverage Coverage     `json:"coverage"`
}

// AboutTopic is the kind of events about the creation, change or deletion of a topic.
const AboutTopic = journal.AboutTopic

// DeletedUnread is the kind of events about messages that retention deleted before a group consumed them.
const (
	DeletedUnread = journal.DeletedUnread
	DetailBefore  = journal.DetailBefore // of an event about lite topics
)

// Reset is what a happening of this kind tells of the offsets that were moved; those of older versions tell nothing.
type Reset = journal.Reset

// AboutReset is their kind.
const AboutReset = journal.AboutReset

// ResetOf reads what a reset's details say.
func ResetOf(h *Happening) (Reset, bool) {
	if h.Kind != AboutReset {
		return Reset{}, false
	}
	return journal.ResetOf(h.Detail)
}

// UnreadMicros is when retention deleted a copy that a group had not consumed; 0: it did not, as far as is recorded.
func (l *Life) UnreadMicros(m *Message, group string) int64 {
	for i := range l.Happenings {
		h := &l.Happenings[i]
		if h.Kind != DeletedUnread || h.Group != group || h.Topic != m.Topic || h.AtMicros < m.AppendedMicros {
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

// DeletedMicros is when the topic of a copy was deleted after it was stored, with the copy; 0: it was not.
func (l *Life) DeletedMicros(m *Message) int64 {
	for i := range l.Happenings {
		if h := &l.Happenings[i]; h.Kind == AboutTopic && h.Code() == TopicDeleted && h.Topic == m.Topic &&
			h.AtMicros > m.AppendedMicros {
			return h.AtMicros
		}
	}
	return 0
}

// Rate is one minute (or coarser step) of one topic or group.
type Rate struct {
	AtMicros int64   `json:"atMicros"`
	Topic    string  `json:"topic"`
	Group    string  `json:"group"`
	Step     string  `json:"step"` // store, deliver, ack
	Count    uint64  `json:"count"`
	Bytes    uint64  `json:"bytes"`
	P50      float64 `json:"p50Micros"`
	P99      float64 `json:"p99Micros"`
}

// Status is the trail's own state.
type Status struct {
	StoreUp         bool   `json:"storeUp"`
	StoreText       string `json:"storeText"`       // why not, or which engine and version
	ShippedToMicros int64  `json:"shippedToMicros"` // everything the broker recorded up to here is in the store
	// how old what can be read is: rows that only wait until somebody reads do not count
	LagMicros       int64  `json:"lagMicros"`
	LagEntries      uint64 `json:"lagEntries"`
	RowsShipped     uint64 `json:"rowsShipped"`
	RowsNotRecorded uint64 `json:"rowsNotRecorded"`
	// when this process found that the machine had stopped while rows were being stored: some before that may be gone,
	// nobody knows how many; 0: it had not
	CutMicros       int64  `json:"cutMicros"`
	LastError       string `json:"lastError"`
	LastErrorMicros int64  `json:"lastErrorMicros"`
	// why nothing is shipped: what was recorded cannot be read, or not kept in mind; "" while it is
	Stopped  string `json:"stopped"`
	ShipsLog bool   `json:"shipsLog"` // this member leads its broker group of several and ships the group's log
}

// Schedule tells what waits until it is due.
type Schedule interface {
	// Scheduled gives what is scheduled and not cancelled, next due first, at most q.Limit; the query's time and state
	// are not asked for. What was stored longer ago than rows are kept is not in it. Buckets of the histogram are of
	// due times.
	Scheduled(ctx context.Context, q Query) (Matches, error)
}

// Reader asks the trail.
type Reader interface {
	Search(ctx context.Context, q Query) (Matches, error)
	Life(ctx context.Context, id string) (Life, error) // by UNIQ_KEY or offset message id
	Happenings(ctx context.Context, fromMicros, toMicros int64, limit int, without ...string) ([]Happening, error)
	// Refusals gives refused requests, newest first. Those that differ in nothing but ids, numbers and who asked are
	// one, with the newest one's time, and DetailSince. Empty names do not filter.
	Refusals(ctx context.Context, fromMicros, toMicros int64, limit int, topic, group string) ([]Happening, error)
	Rates(ctx context.Context, fromMicros, toMicros, stepMicros int64, topic, group string) ([]Rate, error)
	// Coverage describes the evidence for a time range. A failure is reported as a gap.
	Coverage(ctx context.Context, fromMicros, toMicros int64) Coverage
	Status() Status
}

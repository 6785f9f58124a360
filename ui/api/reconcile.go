package api

import (
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Reconciliation accounts for every message that a topic stored in a period, for one consumer group.
type Reconciliation struct {
	reconcile.Statement
	// The rows by the time at which the messages were stored, without those that the trail lacks; only with step.
	Parts      []reconcile.Part `json:"parts,omitempty"`
	StepMicros int64            `json:"stepMicros,omitempty"` // length of an interval of parts, in microseconds
}

// A ReconciledMessage is one stored message with its outcome in a consumer group.
type ReconciledMessage struct {
	ID     string   `json:"id"`     // message ID; empty if the trail lacks the message
	Topic  string   `json:"topic"`  // topic name
	Keys   []string `json:"keys"`   // message keys
	Tag    string   `json:"tag"`    // message tag
	Row    string   `json:"row"`    // once, repeated, filtered, dead, skipped, expired, pending or unknown
	Reason string   `json:"reason"` // code of the reason within the row
	Times  int      `json:"times"`  // how often the group is known to have consumed it
	// ID of the client that last acknowledged it; absent if none did, or if the delivery and the acknowledgement do not both name it
	Consumer string `json:"consumer,omitempty"`
	// whether it was replayed to the group
	Replayed     bool   `json:"replayed"`
	Gap          string `json:"gap,omitempty"` // code of the gap that makes the row unknown
	StoredMicros int64  `json:"storedMicros"`  // when it was stored, in Unix microseconds; 0 if the trail lacks it
	Broker       string `json:"broker"`        // broker group name
	QueueID      int32  `json:"queueId"`       // queue number
	QueueOffset  int64  `json:"queueOffset"`   // offset in the queue
	// For a message without keys, the business ID that suggests its order.
	BusinessID *trail.BusinessID `json:"businessId,omitempty"`
}

// ReconciledMessages is one page of the messages of a reconciliation.
type ReconciledMessages struct {
	Messages []ReconciledMessage `json:"messages"`       // ordered by broker group, queue and offset
	Next     string              `json:"next,omitempty"` // cursor for the next page; absent on the last page
}

// KeyList holds the business keys to look up. Set either keys or file.
type KeyList struct {
	Keys []string `json:"keys,omitempty"` // the keys
	File string   `json:"file,omitempty"` // a CSV, XLSX or text file, in Base64
	// name or number, from 1, of the file's column that has the keys; by default it is detected
	Column string `json:"column,omitempty"`
	Sheet  string `json:"sheet,omitempty"` // name of the workbook's sheet that has the keys; needed only if several may
	// Encoding of a text file, such as gbk or windows-1252; by default UTF-8. A byte order mark overrides it.
	Encoding string `json:"encoding,omitempty"`
	// The field of the business IDs in the list, or (key) for message keys. By default, the values that are not keys are looked up in
	// the field that has most of them.
	Field string `json:"field,omitempty"`
}

// KeyFates reports what became of each key in a list.
type KeyFates struct {
	FromMicros int64  `json:"fromMicros"` // start of the period, in Unix microseconds
	ToMicros   int64  `json:"toMicros"`   // end of the period, exclusive, in Unix microseconds
	AsOfMicros int64  `json:"asOfMicros"` // the moment that the fates describe, in Unix microseconds
	Column     string `json:"column"`     // header of the file's column that was read; empty if it has none
	Duplicates int    `json:"duplicates"` // number of repeated keys in the list, which are reported once
	// numbers of the first 20 rows of the file that were not read as keys, such as titles and totals
	IgnoredRows []int `json:"ignoredRows"`
	// number of keys with each fate, in the field messages; the fates are the rows of a statement, and not-sent
	Totals      []reconcile.RowTotal `json:"totals"`
	Fates       []KeyFate            `json:"fates"`                 // one for each distinct key, in the order of the list
	Field       string               `json:"field,omitempty"`       // the fields in which values were matched as business IDs, separated by commas; absent if only keys were
	OtherFields []string             `json:"otherFields,omitempty"` // other fields that have some of the values, the best first
	// When the topic has unindexed messages, as one range for each reason. Absent unless such messages make a fate unknown.
	Unindexed []trail.UnindexedRange `json:"unindexed,omitempty"`
}

// A KeyFate is what became of the messages with one key. If there are several, the one that most needs attention decides.
type KeyFate struct {
	Topic    string `json:"topic"`    // topic name
	Key      string `json:"key"`      // the key
	Fate     string `json:"fate"`     // a row of a statement, or not-sent
	Reason   string `json:"reason"`   // code of the reason
	Messages int    `json:"messages"` // number of messages that were stored with the key in the period
	Times    int    `json:"times"`    // how often the group is known to have consumed them, in total
	// whether any of them was replayed to the group
	Replayed     bool   `json:"replayed"`
	Gap          string `json:"gap,omitempty"` // code of the gap that makes the fate unknown
	ID           string `json:"id"`            // ID of the deciding message; empty if there is none
	StoredMicros int64  `json:"storedMicros"`  // when that message was stored, in Unix microseconds
}

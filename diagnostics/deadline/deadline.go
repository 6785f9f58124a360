// Package deadline checks whether messages were consumed, or followed up in another topic, in time.
//
// Such a check draws conclusions from records that are absent, so missing evidence can make its result too high as well
// as too low. A Result is therefore either exact or unknown.
package deadline

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Reasons why a Result is unknown.
const (
	Gap       = "trail-gap"           // the trail is incomplete
	Filter    = "filter-unknown"      // the trail cannot tell which messages the group subscribes to
	NoAcks    = "no-acknowledgements" // the group receives messages but settles none, as a broadcasting group does
	LiteTopic = "lite-topic"          // the topic holds lite topics
	NoKeys    = "no-keys"             // none of the messages has a key
	NoIDs     = "no-ids"              // none of the messages has the rule's business ID in the trail
	Unindexed = "ids-unindexed"       // the other topic has messages whose business IDs are not in the trail
	NoMatch   = "ids-never-matched"   // the other topic has messages, but none has had one of the business IDs
)

// A Trail has the rows that the checks read.
type Trail interface {
	trail.Ledger
	flows.IDSource
	Coverage(ctx context.Context, fromMicros, toMicros int64) trail.Coverage
}

// A Query selects the messages of a step whose deadline is from FromMicros up to, but not including, ToMicros.
// A message's deadline is WithinMicros after it was stored in the topic.
type Query struct {
	trail.FlowStep
	FromMicros, ToMicros, WithinMicros int64
	Examples                           int // the most examples to return
}

// stored returns the time in which the selected messages were stored.
func (q *Query) stored() (fromMicros, toMicros int64) {
	return q.FromMicros - q.WithinMicros, q.ToMicros - q.WithinMicros
}

// Result is the outcome of a check.
type Result struct {
	Unknown  string          // why the counts must not be used; empty if they are exact
	Minutes  []Count         // in order, without the minutes that have no message
	Examples []trail.Message // the latest messages that missed their deadline, newest first
}

// A Count counts the messages whose deadline is in one minute.
type Count struct {
	AtMicros      int64 // start of the minute
	Total, Missed uint64
}

// Sum returns the counts of all minutes together.
func (r *Result) Sum() (total, missed uint64) {
	for _, c := range r.Minutes {
		total += c.Total
		missed += c.Missed
	}
	return total, missed
}

// count adds a message that was stored at a time. example is nil if it has met its deadline.
func (r *Result) count(q *Query, storedMicros int64, example func() *trail.Message) {
	const minute = int64(time.Minute / time.Microsecond)
	start := (storedMicros + q.WithinMicros) / minute * minute
	i := sort.Search(len(r.Minutes), func(i int) bool { return r.Minutes[i].AtMicros >= start })
	if i == len(r.Minutes) || r.Minutes[i].AtMicros != start {
		r.Minutes = slices.Insert(r.Minutes, i, Count{AtMicros: start})
	}
	r.Minutes[i].Total++
	if example == nil {
		return
	}
	r.Minutes[i].Missed++
	newer := sort.Search(len(r.Examples), func(i int) bool { return r.Examples[i].AppendedMicros < storedMicros })
	if newer < q.Examples {
		r.Examples = slices.Insert(r.Examples, newer, *example())
		r.Examples = r.Examples[:min(len(r.Examples), q.Examples)]
	}
}

// complete reports whether c has all messages and acknowledgments until a time. Both come from the log.
func complete(c trail.Coverage, toMicros int64) bool {
	return c.Prove(trail.Need{Source: trail.SourceLog, FromMicros: c.FromMicros, ToMicros: toMicros}).Holds()
}

package verdict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// State is where a message is for one group.
type State string

// States.
const (
	Dead          State = "dead"         // in the group's dead-letter queue
	Delivered     State = "delivered"    // delivered, not acknowledged
	Waiting       State = "waiting"      // in the queue, not delivered
	Offline       State = "offline"      // waiting, and no consumer of the group is online
	Retrying      State = "retrying"     // its next attempt is scheduled
	Expired       State = "expired"      // retention deleted it before the group consumed it
	Deleted       State = "deleted"      // its topic was deleted before the group consumed it
	Unknown       State = "unknown"      // the evidence is incomplete or inconclusive
	Skipped       State = "skipped"      // the group's offset moved past it
	Scheduled     State = "scheduled"    // it is not due yet
	Cancelled     State = "cancelled"    // it was scheduled, then canceled
	Undecided     State = "undecided"    // a half message whose transaction is open
	RolledBack    State = "rolled-back"  // its transaction was rolled back
	Discarded     State = "discarded"    // its transaction was never decided, or its broker group was removed by force
	Deduplicated  State = "deduplicated" // its transaction was committed, but repeated an earlier message
	FilteredOut   State = "filtered"     // the subscription does not match it
	Consumed      State = "consumed"     // delivered and acknowledged
	NotSubscribed State = "not-subscribed"
)

// order lists all states, starting with those that most need attention.
var order = []State{Dead, Delivered, Offline, Waiting, Retrying, Expired, Deleted, Discarded, Unknown, Skipped,
	Undecided, Scheduled, RolledBack, Cancelled, FilteredOut, Consumed, Deduplicated, NotSubscribed}

// Urgency ranks the states in which a group has not finished a message that was due. It is 0 for all others.
func (s State) Urgency() int { return max(0, slices.Index(order, Scheduled)-slices.Index(order, s)) }

// MostUrgent returns the first of the verdicts that most need attention, or nil if none does. That of an unused group comes last.
func MostUrgent(all []Verdict) (worst *Verdict) {
	urgency := 0
	for _, v := range all {
		own := 2 * v.State.Urgency()
		if v.Unused {
			own = 1
		}
		if own > urgency {
			worst, urgency = &v, own
		}
	}
	return worst
}

// Evidence is one fact. Text is rendered from Code and Values.
type Evidence struct {
	// Code identifies the kind of fact.
	Code string `json:"code"`
	// Text states the fact.
	Text string `json:"text"`
	// Values holds the fields that the text is rendered from.
	Values map[string]string `json:"values"`
	// AtMicros is when it happened. It is 0 for a statement about the present.
	AtMicros int64 `json:"atMicros"`
}

// Verdict is the state of one send of a message in one consumer group.
type Verdict struct {
	// Group is the name of the consumer group.
	Group string `json:"group"`
	// Send is the number of the send, starting at 1.
	Send int `json:"send"`
	// State is where the message is for this group, such as waiting, delivered, consumed or dead.
	State State `json:"state"`
	// Unused reports that the state is offline, and that nobody uses the group.
	Unused bool `json:"unused,omitempty"`
	// Because is the code of the deciding evidence.
	Because string `json:"because"`
	// Code selects the sentence that describes the verdict.
	Code string `json:"code"`
	// Values holds the fields that the texts are rendered from.
	Values map[string]string `json:"values"`
	// Text describes the verdict.
	Text string `json:"text"`
	// Next says what to do. It is empty if there is nothing to do.
	Next string `json:"next"`
	// Ahead is the number of unacknowledged messages before it in its queue.
	Ahead int64 `json:"ahead"`
	// Client is the client or user that caused the state, if known.
	Client string `json:"client"`
	// Attempts is the number of recorded deliveries.
	Attempts    int   `json:"attempts"`
	SinceMicros int64 `json:"sinceMicros"` // when the state started; 0 if unknown
	// FirstMicros is the time of the first delivery; 0 if there is none, or if an earlier one may be missing.
	FirstMicros int64 `json:"firstDeliveryMicros"`
	// TookMicros is the time from storing to acknowledgment; 0 unless consumed. Pull consumers commit every few
	// seconds.
	TookMicros int64 `json:"tookMicros"`
	HadMicros  int64 `json:"hadMicros"` // time from storing to the delivery that succeeded; 0 unless consumed
	DueMicros  int64 `json:"dueMicros"` // when a scheduled message or retry is due; 0 if unknown
	Retry      int   `json:"retry"`     // number of the newest retry; 0 if there is none
	// MaxRetries is the group's retry limit. It is 0 if unknown.
	MaxRetries int `json:"maxRetries"`
	// Where locates the copy that decides the verdict.
	Where Location `json:"where"`
	// Evidence lists the supporting facts in chronological order, followed by statements about the present.
	Evidence []Evidence `json:"evidence"`
	// Reports says what the group's handler has reported over OTLP. The state never depends on it.
	Reports []Evidence `json:"reports,omitempty"`
	Repeats []Repeat   `json:"repeats"` // deliveries after the first, oldest first
}

// A Location is where a copy is stored, or its destination if it is scheduled or a half message.
type Location struct {
	// Broker is the name of the broker group.
	Broker string `json:"broker"`
	// Topic is the name of the topic.
	Topic string `json:"topic"`
	// QueueID is the queue in that topic.
	QueueID int32 `json:"queueId"`
	// QueueOffset is the offset in that queue. It is -1 if the copy has not reached the queue yet.
	QueueOffset int64 `json:"queueOffset"`
	// Position is the copy's position in the log.
	Position int64 `json:"position"`
}

// Of returns a verdict for each send of a message and each group that is not a system group, ordered by need for
// attention. Sends to topics that a group does not read are omitted, but every group gets at least one verdict. m is
// used as the only copy if life has none. nowMillis is the current time by the broker's clock.
func Of(m trail.Message, life trail.Lifecycle, groups []inspect.Group, nowMillis int64) []Verdict {
	if len(life.Messages) == 0 {
		life.Messages = []trail.Message{m}
	}
	sends := Sends(&life)
	var all []Verdict
	for i := range groups {
		if !groups[i].System {
			all = append(all, ofGroup(sends, &groups[i], nowMillis)...)
		}
	}
	slices.SortStableFunc(all, func(a, b Verdict) int {
		return cmp.Or(slices.Index(order, a.State)-slices.Index(order, b.State), strings.Compare(a.Group, b.Group))
	})
	return all
}

// ofGroup returns a group's verdict for each send. It omits the sends to topics that the group does not read, but
// returns at least one verdict.
func ofGroup(sends []Send, g *inspect.Group, now int64) []Verdict {
	all := make([]Verdict, len(sends))
	for i := range sends {
		f := gather(&sends[i], g, now)
		f.describeDeliveries()
		f.describeReturns()
		f.describeCopies()
		f.describeRepeatedSends()
		f.verdict.Repeats = f.repeats()
		all[i] = f.conclude(f.classify())
		f.markAcknowledged(&all[i])
		all[i].Reports = f.reports(&all[i])
		f.describePauses(&all[i])
		if original := sends[i].duplicates; original > 0 {
			all[i].Duplicates(&all[original-1], sends[original-1].OffsetID)
		}
	}
	first := all[0]
	all = slices.DeleteFunc(all, func(v Verdict) bool { return v.State == NotSubscribed })
	if len(all) == 0 {
		return []Verdict{first}
	}
	return all
}

// classify returns the claim of the first rule that applies.
func (f *facts) classify() claim {
	rules := []func() (claim, bool){f.inconclusive, f.dead, f.undecided, f.scheduled}
	for _, rule := range rules {
		if c, ok := rule(); ok {
			return c
		}
	}
	return f.decided()
}

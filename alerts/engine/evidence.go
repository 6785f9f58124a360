package engine

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Frozen is the evidence that was captured when an alert fired. It does not change afterward.
type Frozen struct {
	At    int64  `json:"at"`    // time of capture, Unix ms
	Facts []Fact `json:"facts"` // measurements at that time
	// The consumer group with its most lagging queues; null if the alert is not about one.
	Group      *inspect.Group `json:"group"`
	QueuesMore int            `json:"queuesMore"` // number of the group's queues that were left out
	Sharing    *Sharing       `json:"sharing"`    // null unless the alert is about a group with consumers that do not use pop
	// The broker group; null if the alert is not about one.
	BrokerGroup     *inspect.BrokerGroup `json:"brokerGroup"`
	Examples        []Example            `json:"examples"`         // some of the affected messages
	ExamplesReason  string               `json:"examplesReason"`   // why examples could not be found
	Happenings      []trail.Event        `json:"happenings"`       // events of the preceding 15 minutes, newest first
	HappeningsSince int64                `json:"happeningsSince"`  // start of the period that the events cover, Unix ms
	HappeningsText  string               `json:"happeningsReason"` // why the events are unknown
}

// Sharing compares a consumer group's numbers of consumers and queues.
type Sharing struct {
	Members int `json:"members"` // number of consumers
	Queues  int `json:"queues"`  // number of queues in the subscribed topics
}

// Fact is one measurement in an alert's evidence.
type Fact struct {
	Name  string  `json:"name"`  // code that identifies the measurement, such as diskFree
	Value float64 `json:"value"` // the value, unless the unit is text
	Unit  string  `json:"unit"`  // a rule's unit, or bytes, count, ms (a Unix time) or text
	Text  string  `json:"text"`  // the value, if the unit is text
}

// Units of facts, in addition to the units of rules.
const (
	UnitBytes = "bytes"
	UnitCount = "count"
	UnitTime  = "ms" // Unix milliseconds
	UnitText  = "text"
)

// Example is a message that an alert affects.
type Example struct {
	ID      string `json:"id"`       // message ID
	Topic   string `json:"topic"`    // topic name
	Keys    string `json:"keys"`     // message keys, separated by spaces
	Broker  string `json:"broker"`   // broker group name
	QueueID int32  `json:"queueId"`  // queue ID
	Offset  int64  `json:"offset"`   // queue offset
	Stored  int64  `json:"storedAt"` // store time, Unix ms
	Due     int64  `json:"dueAt"`    // delivery time, Unix ms; 0 if it is not scheduled
}

// Limits on the evidence of one alert.
const (
	maxFrozenQueues    = 20
	maxFrozenConsumers = 20
	MaxExamples        = 10
	MaxEvents          = 20
)

// freezeGroup returns a function that captures a consumer group's state, with its most lagging queues.
func (s *Snapshot) freezeGroup(g *Group) func() Frozen {
	return func() Frozen {
		kept := g.Group
		kept.Queues = slices.Clone(g.Queues)
		slices.SortStableFunc(kept.Queues, func(a, b inspect.GroupQueue) int { return cmp.Compare(b.Lag, a.Lag) })
		more := max(0, len(kept.Queues)-maxFrozenQueues)
		kept.Queues = kept.Queues[:len(kept.Queues)-more]
		kept.Members = kept.Members[:min(len(kept.Members), maxFrozenConsumers)]
		f := Frozen{Group: &kept, QueuesMore: more, Sharing: sharing(g)}
		for _, q := range g.Queues { // the message that blocks an ordered queue is known without the trail
			if h := q.Head; h != nil && h.UniqKey != "" && len(f.Examples) < MaxExamples {
				f.Examples = append(f.Examples,
					Example{ID: h.UniqKey, Topic: q.Topic, Keys: h.Keys, Broker: q.Broker, QueueID: q.QueueID,
						Offset: h.Offset, Stored: h.Since})
			}
		}
		return f
	}
}

// sharing returns the group's number of consumers, or nil if it has none or they use pop consumption. Queues is left
// for Source.AddEvidence to fill in, because the snapshot omits queues without a backlog.
func sharing(g *Group) *Sharing {
	if g.ConsumeType == popping || len(g.Members) == 0 {
		return nil // pop consumers share all queues
	}
	return &Sharing{Members: len(g.Members)}
}

// popping is the consume type of pop consumers.
const popping = "CONSUME_POP"

// freezeBroker returns a function that captures a broker group's state.
func freezeBroker(g inspect.BrokerGroup) func() Frozen {
	return func() Frozen {
		g.Members = slices.Clone(g.Members)
		return Frozen{BrokerGroup: &g}
	}
}

func freezeFacts(facts ...Fact) func() Frozen {
	return func() Frozen { return Frozen{Facts: facts} }
}

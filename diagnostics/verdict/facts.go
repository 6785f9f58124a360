package verdict

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Outcomes of settlements.
const (
	acknowledged     = "acknowledged"
	reset            = "reset"   // an offset reset moved past the range
	rewound          = "rewound" // the offset moved backward
	began            = "began"   // the group started to read the queue after the range
	sentBack         = "sent-back"
	leaseExpired     = "lease-expired"
	invisibleChanged = "invisible-changed"
)

// clockSlack is how far the clocks of a broker group's replicas may differ, in microseconds.
const clockSlack = 1_000_000

// A handoff is the delivery of one copy to a consumer.
type handoff struct {
	*trail.Delivery
	copy *trail.Message
}

// facts is the evidence about one send and one group.
type facts struct {
	verdict Verdict // without its state

	m         trail.Message // the deciding copy
	copies    copies
	life      *trail.Lifecycle
	ambiguous bool // one of the group's retries may belong to another send
	g         *inspect.Group
	now       int64 // milliseconds
	queue     *inspect.GroupQueue
	sub       *inspect.Subscription

	handoffs   []handoff           // of all copies, oldest first
	deliveries []*trail.Delivery   // of the deciding copy
	filtered   *trail.Delivery     // the last delivery that filtered out the deciding copy
	unlisted   *trail.Delivery     // a delivery that may or may not have filtered it out
	settled    []*trail.Settlement // acknowledgments, resets and starts that contain the deciding copy
	returns    []*trail.Settlement // send-backs, expired leases and changed invisible times of all copies
}

func gather(s *Send, g *inspect.Group, now int64) *facts {
	life := &s.life
	f := &facts{copies: copiesFor(life, g.Name), life: life, g: g, now: now,
		ambiguous: slices.Contains(s.ambiguous, g.Name)}
	f.m = f.copies.current()
	for i := range g.Queues {
		q := &g.Queues[i]
		if f.m.In(q.Broker, q.Topic, q.QueueID, f.m.QueueOffset, f.m.QueueOffset+1) {
			f.queue = q
		}
	}
	for i := range g.Subscriptions {
		if g.Subscriptions[i].Topic == f.m.Topic {
			f.sub = &g.Subscriptions[i]
		}
	}
	for i := range life.Deliveries {
		if d := &life.Deliveries[i]; d.Group == g.Name {
			f.delivery(d)
		}
	}
	for i := range life.Settlements {
		if s := &life.Settlements[i]; s.Group == g.Name {
			f.settlement(s)
		}
	}
	f.verdict = Verdict{Group: g.Name, Send: s.Number, Attempts: len(f.handoffs),
		Where: Location{f.m.Broker, f.m.Topic, f.m.QueueID, f.m.QueueOffset, f.m.Position}}
	if len(f.handoffs) > 0 && f.copies.base.Owner() == "" { // otherwise the copy that was sent is missing
		first := f.handoffs[0].SentMicros
		if life.Coverage.Prove(trail.Need{Broker: s.Broker, FromMicros: s.AtMicros, ToMicros: first,
			Lag: trail.AnyLag}).Holds() {
			f.verdict.FirstMicros = first
		}
	}
	return f
}

func (f *facts) delivery(d *trail.Delivery) {
	k := f.copies.inRange(d.Broker, d.Topic, d.QueueID, d.From, d.To)
	if k == nil {
		return
	}
	deciding := f.m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To)
	switch passed, known := filtersOut(d, k); {
	case !known && deciding:
		f.unlisted = d
	case passed && deciding:
		f.filtered = d
	case known && !passed:
		f.handoffs = append(f.handoffs, handoff{d, k})
		if deciding {
			f.deliveries = append(f.deliveries, d)
		}
	}
}

func (f *facts) settlement(s *trail.Settlement) {
	switch s.Outcome {
	case acknowledged, reset, began:
		if settles(s, &f.m) {
			f.settled = append(f.settled, s)
		}
	case sentBack, leaseExpired, invisibleChanged:
		if f.copies.inRange(s.Broker, s.Topic, s.QueueID, s.From, s.To) != nil {
			f.returns = append(f.returns, s)
		}
	}
}

func settles(s *trail.Settlement, m *trail.Message) bool {
	return m.In(s.Broker, s.Topic, s.QueueID, s.From, s.To)
}

// popped reports whether the messages of a delivery are acknowledged individually instead of by an offset.
func (f *facts) popped(d *trail.Delivery) bool {
	return d.Protocol == "grpc" || f.g.ConsumeType == "CONSUME_POP"
}

func (f *facts) broadcasts() bool { return f.g.Model == "BROADCASTING" }

// gone reports whether a client is known to be disconnected. A broker that has just started does not know that.
func (f *facts) gone(client string) bool {
	online := slices.ContainsFunc(f.g.Members, func(m inspect.Member) bool { return m.ClientID == client })
	return client != "" && !online && f.g.Awaited == 0 && (len(f.g.Members) > 0 || !f.g.Online)
}

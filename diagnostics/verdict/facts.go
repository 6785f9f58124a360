package verdict

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Outcomes of settlements, which are also the codes of their evidence.
var (
	acknowledged     = fate.Acknowledged.Outcome()
	reset            = fate.Reset.Outcome()
	sentBack         = fate.SentBack.Outcome()
	leaseExpired     = fate.LeaseExpired.Outcome()
	invisibleChanged = fate.LeaseChanged.Outcome()
)

const clockSlack = fate.ClockSlack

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

	reader   fate.Reader
	removal  *trail.Removal // of the deciding copy's broker group, or nil
	unreadAt int64          // when retention deleted the deciding copy unread, or 0

	handoffs []handoff           // of all copies, oldest first
	returns  []*trail.Settlement // send-backs, expired leases and changed invisible times of all copies
}

func gather(s *Send, g *inspect.Group, now int64) *facts {
	life := &s.life
	f := &facts{copies: copiesFor(life, g.Name), life: life, g: g, now: now,
		ambiguous: slices.Contains(s.ambiguous, g.Name)}
	f.m = f.copies.current()
	f.removal = life.Coverage.Removals.Of(f.m.Broker)
	for i := range g.Queues {
		q := &g.Queues[i]
		if f.m.In(q.Broker, q.Topic, q.QueueID, f.m.QueueOffset, f.m.QueueOffset+1) {
			f.queue = q
		}
	}
	f.reader = ReaderOf(g, f.m.Topic).In(f.removal, g.Name, f.m.Topic)
	for i := range g.Subscriptions {
		if g.Subscriptions[i].Topic == f.m.Topic {
			f.sub = &g.Subscriptions[i]
		}
	}
	for i := range life.Deliveries {
		d := &life.Deliveries[i]
		k := f.copies.inRange(d.Broker, d.Topic, d.QueueID, d.From, d.To)
		if d.Group == g.Name && k != nil && fate.Passage(d, k) == fate.Received {
			f.handoffs = append(f.handoffs, handoff{d, k})
		}
	}
	for i := range life.Settlements {
		s := &life.Settlements[i]
		if k := fate.KindOf(s.Outcome); s.Group == g.Name && (k.Returns() || k == fate.LeaseChanged) &&
			f.copies.inRange(s.Broker, s.Topic, s.QueueID, s.From, s.To) != nil {
			f.returns = append(f.returns, s)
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

// ReaderOf returns the current settings with which a group reads a topic.
func ReaderOf(g *inspect.Group, topic string) fate.Reader {
	r := fate.Reader{Pops: g.ConsumeType == "CONSUME_POP", Broadcasts: g.Broadcasts()}
	for _, s := range g.Subscriptions {
		if s.Topic == topic {
			r.Filters = append(r.Filters, s.Expression)
		}
	}
	return r
}

func settles(s *trail.Settlement, m *trail.Message) bool {
	return m.In(s.Broker, s.Topic, s.QueueID, s.From, s.To)
}

func (f *facts) inLiteTopic() bool { return message.IsLite(f.m.QueueID) }

// gone reports whether a client is known to be disconnected. A broker that has just started does not know that.
func (f *facts) gone(client string) bool {
	online := slices.ContainsFunc(f.g.Members, func(m inspect.Member) bool { return m.ClientID == client })
	return client != "" && !online && f.g.Awaited == 0 && (len(f.g.Members) > 0 || !f.g.Online)
}

package journey

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/sender"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A Cause is the earlier message, and the consumer group, whose handler has sent a message. It is always inferred.
type Cause struct {
	Stop  int    `json:"stop"`  // index of the earlier message among the stops
	Group string `json:"group"` // the consumer group that held the earlier message when this one was sent
	// What ties the producer to that group: trace (the send's span is below the handler's), client (the consumer's client ID), name (a producer group that is named after it) or
	// process (the consumer's process).
	Evidence string `json:"evidence"`
}

// A holding is the time for which one consumer had a message.
type holding struct {
	group    string
	consumer sender.Client
	from, to int64    // to is 0 if the delivery has no outcome
	spans    []string // the handler's reported spans, each as its trace ID and its own ID
}

// holdingsOf returns each delivery of a send's copies, up to its first outcome.
func holdingsOf(copies []trail.Message, life *trail.Lifecycle) (all []holding) {
	for i := range copies {
		m := &copies[i]
		for k := range life.Deliveries {
			d := &life.Deliveries[k]
			if m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To) && !fate.Passage(d, m).Excludes() {
				all = append(all, holding{d.Group, sender.ClientOf(d.Client, d.Addr), d.SentMicros, outcomeMicros(d, m, life.Settlements), spansOf(d, life.Attempts)})
			}
		}
	}
	return all
}

func spansOf(d *trail.Delivery, attempts []trail.Attempt) (all []string) {
	for i := range attempts {
		if a := &attempts[i]; a.Group() == d.Group && a.DeliveredMicros == d.SentMicros {
			for _, span := range append(slices.Clip(a.Clues.Below), a.Clues.Span) {
				all = append(all, fmt.Sprintf("%s%016x", a.TraceID, span))
			}
		}
	}
	return all
}

// outcomeMicros returns when a delivered copy was first acknowledged or given back, or 0.
func outcomeMicros(d *trail.Delivery, m *trail.Message, settlements []trail.Settlement) (first int64) {
	for i := range settlements {
		s := &settlements[i]
		ofDelivery := s.Group == d.Group && s.AtMicros >= d.SentMicros && m.In(s.Broker, s.Topic, s.QueueID, s.From, s.To)
		extendsLease := fate.KindOf(s.Outcome) == fate.LeaseChanged // the handler may still be at work
		if ofDelivery && !extendsLease && (first == 0 || s.AtMicros < first) {
			first = s.AtMicros
		}
	}
	return first
}

// findCauses sets the cause of each message that only one earlier message and group can explain. The timing of a single message
// proves nothing, so it is never enough.
func (j *Journey) findCauses() {
	producers := sender.Producers{}
	for i := range j.Stops {
		producers.Add(sender.ProducerOf(&j.Stops[i].first))
	}
	for i := range j.Stops {
		if j.Stops[i].Kind != Sent {
			continue
		}
		r := sender.Identify([]sender.Send{sendOf(&j.Stops[i].first, j.Stops[:i])}, producers)
		if r.Sender.Group != "" && r.Evidence != sender.ByTiming {
			j.Stops[i].Cause = &Cause{Stop: r.Sender.Message, Group: r.Sender.Group, Evidence: string(r.Evidence)}
		}
	}
}

func sendOf(m *trail.Message, earlier []Stop) sender.Send {
	send := sender.Send{Producer: sender.ProducerOf(m), AtMicros: cmp.Or(max(m.ReceivedMicros, 0), m.AppendedMicros), IsDeferred: m.Hidden()}
	for i := range earlier {
		first := &earlier[i].first
		for _, h := range earlier[i].holdings {
			send.Deliveries = append(send.Deliveries, sender.Delivery{Reader: sender.Reader{Group: h.group, Message: i}, Consumer: h.consumer,
				Origin: sender.ProducerOf(first), FromMicros: h.from, ToMicros: h.to, SharesTrace: m.TraceIn != "" && m.TraceIn == first.TraceIn,
				HasSpan: m.ParentIn != "" && slices.Contains(h.spans, m.TraceIn+m.ParentIn)})
		}
	}
	return send
}

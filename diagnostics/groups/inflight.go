package groups

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Outcomes of settlements.
const (
	acknowledged = "acknowledged"
	sentBack     = "sent-back"
	expired      = "lease-expired"
	changed      = "invisible-changed"
)

// A holder records the messages that one consumer has in flight, and how long it held earlier ones.
type holder struct {
	exact        []weightedTime
	observations []observation
	until        []weightedTime // times from delivery to the commit that covered them, which are upper bounds
	messages     int64          // in flight now
	oldest       int64          // when the oldest of them was delivered, in microseconds; 0 if there is none
	lastAck      int64          // time of the last ack, in microseconds; 0 if unknown
	expired      int64          // messages that were not acknowledged in time
}

// A heldRange is a range of offsets that was delivered to a consumer and is not yet acknowledged.
type heldRange struct {
	client   string
	from, to int64
	at       int64 // delivery time, in microseconds
	since    int64 // first delivery time; earlier than at if the consumer fetched the range again
	left     int64 // unacknowledged messages
}

// A tracker replays deliveries and settlements in chronological order.
type tracker struct {
	of     map[string]*holder
	queues map[trail.QueueRef][]heldRange
	shared bool             // all consumers use pop
	pops   map[string]bool  // consumers that use pop, and so acknowledge each message
	joined map[string]int64 // when each online consumer connected, in microseconds
	stalls []trail.Stall
}

// holdersOf returns, by client ID, the messages in flight at the end of the sample and how long the others were held.
func holdersOf(snap *Snapshot) map[string]*holder {
	h := tracker{of: map[string]*holder{}, queues: map[trail.QueueRef][]heldRange{}, pops: map[string]bool{},
		joined: map[string]int64{}, shared: snap.Group.ConsumeType == popping || snap.alternate(),
		stalls: merged(snap.Work.Stalls)}
	for i := range snap.Group.Members {
		m := &snap.Group.Members[i]
		h.joined[m.ClientID] = max(h.joined[m.ClientID], m.ConnectedAt*1000)
	}
	for i := range snap.Work.Members {
		h.pops[snap.Work.Members[i].Client] = snap.Work.Members[i].Protocol == byGRPC
	}
	deliveries, settlements := snap.Work.Deliveries, snap.Work.Settlements
	for len(deliveries) > 0 || len(settlements) > 0 {
		if len(settlements) == 0 || len(deliveries) > 0 && deliveries[0].SentMicros <= settlements[0].AtMicros {
			h.delivered(&deliveries[0])
			deliveries = deliveries[1:]
			continue
		}
		h.settled(&settlements[0])
		settlements = settlements[1:]
	}
	for _, q := range h.queues {
		for i := range q {
			m := h.member(q[i].client)
			m.messages += q[i].left
			if m.oldest == 0 || q[i].since < m.oldest {
				m.oldest = q[i].since
			}
		}
	}
	return h.of
}

func (h *tracker) member(client string) *holder {
	m := h.of[client]
	if m == nil {
		m = &holder{}
		h.of[client] = m
	}
	return m
}

// pulls reports whether a consumer owns its queues and commits offsets. A client that has just reconnected has no
// client ID for a moment, and counts as one that pulls.
func (h *tracker) pulls(client string) bool { return !h.shared && !h.pops[client] }

func (h *tracker) delivered(d *trail.Delivery) {
	if d.Messages == 0 {
		return
	}
	ref := trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}
	q, one := h.queues[ref], heldRange{d.Client, d.From, d.To, d.SentMicros, d.SentMicros, int64(d.Messages)}
	if n := len(q); h.pulls(d.Client) && n > 0 && (q[n-1].client != d.Client || q[n-1].to > d.From) {
		// The queue has a new owner, or its owner moved back. The new delivery replaces the earlier ones.
		q = slices.DeleteFunc(q, func(r heldRange) bool {
			again := r.client == d.Client && r.from >= d.From
			if again && r.since >= h.joined[d.Client] { // clients fetch again after holding messages for two minutes
				one.since = min(one.since, r.since)
			}
			return again || r.client != d.Client
		})
	}
	h.queues[ref] = append(q, one)
}

func (h *tracker) settled(s *trail.Settlement) {
	ref := trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID}
	switch {
	case s.Outcome == expired: // no client is involved
		h.queues[ref] = h.applyAck(h.queues[ref], s)
	case s.Outcome == changed || h.pulls(s.Client) && s.Outcome == sentBack: // a later settlement covers it
	case h.pulls(s.Client):
		h.queues[ref] = h.applyCommit(h.queues[ref], s)
	default:
		h.queues[ref] = h.applyAck(h.queues[ref], s)
	}
}

// measurable reports whether the time from a delivery to the settlement s reflects the consumer rather than a broker
// stall. took is when the consumer received the message, in Unix microseconds.
func (h *tracker) measurable(took int64, s *trail.Settlement) bool {
	return !stalled(h.stalls, took, s.AtMicros)
}

// applyCommit applies an offset commit: the messages below the offset are done, and the one at it is not. The ranges
// of a queue with one owner are ordered by offset.
func (h *tracker) applyCommit(q []heldRange, s *trail.Settlement) []heldRange {
	m, last := h.member(s.Client), int64(0)
	isAck := s.Outcome == acknowledged
	if isAck {
		m.lastAck = s.AtMicros
	}
	for len(q) > 0 && q[0].from < s.To {
		r := &q[0]
		if r.client == s.Client {
			last = r.at
		}
		if r.client == s.Client && h.measurable(r.at, s) {
			m.until = append(m.until, weightedTime{s.AtMicros - r.at, min(r.to, s.To) - r.from})
		}
		if r.to > s.To {
			r.left = max(1, r.left*(r.to-s.To)/(r.to-r.from))
			r.from = s.To
			break
		}
		q = q[1:]
	}
	if isAck && last > 0 && h.measurable(last, s) {
		m.observations = append(m.observations, observation{s.AtMicros - last, true})
	}
	if isAck && len(q) > 0 && q[0].client == s.Client && q[0].from == s.To && h.measurable(q[0].at, s) {
		m.observations = append(m.observations, observation{s.AtMicros - q[0].at, false})
	}
	return q
}

// applyAck applies a settlement of individually acknowledged messages.
func (h *tracker) applyAck(q []heldRange, s *trail.Settlement) []heldRange {
	for i, todo := 0, s.To-s.From; i < len(q) && todo > 0; i++ {
		r := &q[i]
		n := min(r.to, s.To) - max(r.from, s.From)
		if n <= 0 || s.Client != "" && r.client != s.Client {
			continue
		}
		todo -= n
		m := h.member(r.client)
		switch s.Outcome {
		case acknowledged, sentBack:
			if h.measurable(r.at, s) {
				m.exact = append(m.exact, weightedTime{s.AtMicros - r.at, n})
			}
			m.lastAck = s.AtMicros
		case expired:
			m.expired += n
		}
		r.left -= n
		if r.left <= 0 {
			q = slices.Delete(q, i, i+1)
			i--
		}
	}
	return q
}

// inFlightByOwner returns the brokers' current count of messages in flight for each consumer that owns queues.
func inFlightByOwner(queues []inspect.GroupQueue, owners map[trail.QueueRef]string) map[string]int64 {
	all := map[string]int64{}
	for i := range queues {
		if client := owners[refOf(&queues[i])]; client != "" {
			all[client] += queues[i].InFlight
		}
	}
	return all
}

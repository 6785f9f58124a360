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

// hand is what one member had and has in hand.
type hand struct {
	exact    []weighed
	looks    []look
	until    []weighed // of messages that commits went over: no longer than so
	messages int64     // now
	oldest   int64     // µs, when it took the oldest of these; 0: it has none
	since    int64     // µs, of its last acknowledgement; 0: none is known
	expired  int64     // messages that it did not acknowledge in time
}

// holding is a range that a member took and has not acknowledged.
type holding struct {
	client   string
	from, to int64
	at       int64 // µs
	since    int64 // µs; before at when the member was handed again what it had
	left     int64 // messages
}

// hands follows deliveries and settlements in their order.
type hands struct {
	of     map[string]*hand
	queues map[trail.QueueRef][]holding
	shared bool             // all members pop
	pops   map[string]bool  // members that do: they acknowledge each message
	joined map[string]int64 // µs, when members that are online connected
	stalls []trail.Stall
}

// handsOf says what members had in hand at the end of the sample, and for how long each message.
func handsOf(l *Look) map[string]*hand {
	h := hands{of: map[string]*hand{}, queues: map[trail.QueueRef][]holding{}, pops: map[string]bool{},
		joined: map[string]int64{}, shared: l.Group.ConsumeType == popping || l.alternate(),
		stalls: merged(l.Work.Stalls)}
	for i := range l.Group.Members {
		m := &l.Group.Members[i]
		h.joined[m.ClientID] = max(h.joined[m.ClientID], m.ConnectedAt*1000)
	}
	for i := range l.Work.Members {
		h.pops[l.Work.Members[i].Client] = l.Work.Members[i].Protocol == byGRPC
	}
	deliveries, settlements := l.Work.Deliveries, l.Work.Settlements
	for len(deliveries) > 0 || len(settlements) > 0 {
		if len(settlements) == 0 || len(deliveries) > 0 && deliveries[0].SentMicros <= settlements[0].AtMicros {
			h.took(&deliveries[0])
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

func (h *hands) member(client string) *hand {
	m := h.of[client]
	if m == nil {
		m = &hand{}
		h.of[client] = m
	}
	return m
}

// pulls says that a member owns its queues, and commits offsets. Who reconnects does so for a moment without a client
// ID.
func (h *hands) pulls(client string) bool { return !h.shared && !h.pops[client] }

func (h *hands) took(d *trail.Delivery) {
	if d.Messages == 0 {
		return
	}
	ref := trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}
	q, one := h.queues[ref], holding{d.Client, d.From, d.To, d.SentMicros, d.SentMicros, int64(d.Messages)}
	if n := len(q); h.pulls(d.Client) && n > 0 && (q[n-1].client != d.Client || q[n-1].to > d.From) {
		// what an earlier owner has, or this one has from before it went back, is taken anew
		q = slices.DeleteFunc(q, func(r holding) bool {
			again := r.client == d.Client && r.from >= d.From
			if again && r.since >= h.joined[d.Client] { // clients fetch anew what they have had for two minutes
				one.since = min(one.since, r.since)
			}
			return again || r.client != d.Client
		})
	}
	h.queues[ref] = append(q, one)
}

func (h *hands) settled(s *trail.Settlement) {
	ref := trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID}
	switch {
	case s.Outcome == expired: // nobody says so
		h.queues[ref] = h.single(h.queues[ref], s)
	case s.Outcome == changed || h.pulls(s.Client) && s.Outcome == sentBack: // the offset goes over it later
	case h.pulls(s.Client):
		h.queues[ref] = h.committed(h.queues[ref], s)
	default:
		h.queues[ref] = h.single(h.queues[ref], s)
	}
}

// timed says that the time from a delivery to a settlement is the member's.
func (h *hands) timed(took int64, s *trail.Settlement) bool {
	return !stalled(h.stalls, took, s.AtMicros)
}

// committed takes an offset: what lies below is done, the message at it is not. Ranges of a queue that one member owns
// are in the order of their offsets.
func (h *hands) committed(q []holding, s *trail.Settlement) []holding {
	m, last := h.member(s.Client), int64(0)
	tells := s.Outcome == acknowledged
	if tells {
		m.since = s.AtMicros
	}
	for len(q) > 0 && q[0].from < s.To {
		r := &q[0]
		if r.client == s.Client {
			last = r.at
		}
		if r.client == s.Client && h.timed(r.at, s) {
			m.until = append(m.until, weighed{s.AtMicros - r.at, min(r.to, s.To) - r.from})
		}
		if r.to > s.To {
			r.left = max(1, r.left*(r.to-s.To)/(r.to-r.from))
			r.from = s.To
			break
		}
		q = q[1:]
	}
	if tells && last > 0 && h.timed(last, s) {
		m.looks = append(m.looks, look{s.AtMicros - last, true})
	}
	if tells && len(q) > 0 && q[0].client == s.Client && q[0].from == s.To && h.timed(q[0].at, s) {
		m.looks = append(m.looks, look{s.AtMicros - q[0].at, false})
	}
	return q
}

// single takes what became of messages that are acknowledged one by one.
func (h *hands) single(q []holding, s *trail.Settlement) []holding {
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
			if h.timed(r.at, s) {
				m.exact = append(m.exact, weighed{s.AtMicros - r.at, n})
			}
			m.since = s.AtMicros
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

// inHand is what the broker knows of now, of queues that members own.
func inHand(queues []inspect.GroupQueue, owners map[trail.QueueRef]string) map[string]int64 {
	all := map[string]int64{}
	for i := range queues {
		if client := owners[refOf(&queues[i])]; client != "" {
			all[client] += queues[i].InFlight
		}
	}
	return all
}

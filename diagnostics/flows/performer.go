package flows

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/sender"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of Link.GroupEvidence, the strongest first. Package sender has the rules.
const (
	ByClient = "client" // the producer has the client ID, or runs in the process, of the consumer that held it
	ByName   = "name"   // the producer group is named after the consumer group
	ByTiming = "timing" // nothing else can explain the later message
	ByUser   = "user"   // the request has named it
)

// Limits of the messages whose deliveries are read.
const (
	probesPerCandidate = 30
	maxProbes          = 3000
)

// A handling is a consumer group's first delivery of a message.
type handling = compare.Consumed

// A performer is the consumer group that sends a candidate's later messages, as far as deliveries show.
type performer struct {
	sender.Result
	producer string // the producer group of the latest message
	strength int    // of the evidence that the later step directly follows the earlier one
	// isRelated reports whether any of the holders shares the later producer's client, process or name.
	isRelated bool
}

// Values of performer.strength.
const (
	noHolder = iota
	someHolder
	relatedHolder // by its name or its process
	sameClient
)

// probes returns the pairs whose deliveries are read: the newest that have had time to be acknowledged. It leaves out the slower
// half, which may follow a replay rather than the first delivery.
func (c *candidate) probes(nowMicros int64) []pair {
	all := oldestOfEachBatch(c.pairs)
	median := medianDelay(all)
	quick := slices.DeleteFunc(all, func(p pair) bool { return p.delay() > median })
	end := slices.IndexFunc(quick, func(p pair) bool { return p.later.AppendedMicros > nowMicros-settleTime.Microseconds() })
	if end < 0 {
		end = len(quick)
	}
	end = min(max(end, probesPerCandidate), len(quick))
	return quick[max(0, end-probesPerCandidate):end]
}

// oldestOfEachBatch returns one pair for each later message: the one with the oldest earlier message. Any consumer may still hold
// the newest messages of a batch by chance.
func oldestOfEachBatch(pairs []pair) (oldest []pair) {
	for _, p := range pairs {
		last := len(oldest) - 1
		if last < 0 || oldest[last].later != p.later {
			oldest = append(oldest, p)
		} else if p.delay() > oldest[last].delay() {
			oldest[last] = p
		}
	}
	return oldest
}

// readHandlers sets the handlers of up to maxProbes messages.
func (s *Survey) readHandlers(ctx context.Context, wanted []*seen) error {
	var messages []trail.Message
	var own []*seen
	for _, m := range wanted {
		if m.handlers == nil && len(own) < maxProbes {
			m.handlers, own, messages = []handling{}, append(own, m), append(messages, m.Message)
		}
	}
	records, err := s.source.Handlings(ctx, messages)
	at := make(map[*trail.Message]*seen, len(own))
	for i := range messages {
		at[&messages[i]] = own[i]
	}
	for _, h := range compare.Join(messages, &records) {
		if m := at[h.Message]; h.Group != "" && !h.Filtered {
			h.Message = &m.Message
			m.handlers = append(m.handlers, h)
		}
	}
	return err
}

// origins describes the producers in the sample.
type origins struct {
	producers sender.Producers
	// deferred has the scheduled and half messages by ID. Only they have the producer and the time of the send.
	deferred map[string]*seen
}

// undeliveredOf returns the sampled fields of a scheduled or half message, apart from its keys.
func undeliveredOf(m *trail.Message) *seen {
	return &seen{Message: trail.Message{ID: m.ID, Topic: m.Destination(), Tag: m.Tag, AppendedMicros: m.AppendedMicros,
		ProducerGroup: m.ProducerGroup, ProducerClient: m.ProducerClient, ProducerAddr: m.ProducerAddr}}
}

func (s *Survey) origins() *origins {
	o, known := &origins{sender.Producers{}, map[string]*seen{}}, map[[2]string]bool{}
	for _, m := range slices.Concat(s.messages, s.undelivered) {
		if id := [2]string{m.ProducerClient, m.ProducerGroup}; !known[id] {
			known[id] = true
			o.producers.Add(sender.ProducerOf(&m.Message))
		}
	}
	for _, m := range s.undelivered {
		if first := o.deferred[m.ID]; first == nil || m.AppendedMicros < first.AppendedMicros {
			o.deferred[m.ID] = m
		}
	}
	return o
}

// original returns a message as its producer has sent it.
func (o *origins) original(m *seen) *seen {
	if first := o.deferred[m.ID]; first != nil && first.Topic == m.Topic {
		return first
	}
	return m
}

func (o *origins) sendOf(p pair) sender.Send {
	later, origin := o.original(p.later), sender.ProducerOf(&o.original(p.earlier).Message)
	send := sender.Send{Producer: sender.ProducerOf(&later.Message), AtMicros: later.sentMicros(),
		IsDeferred: later != p.later || later.Timing == trail.TimingFired}
	for _, h := range p.earlier.handlers {
		d := sender.Delivery{Reader: sender.Reader{Group: h.Group}, Consumer: sender.ClientOf(h.ClientID, h.Addr), Origin: origin,
			FromMicros: h.SentMicros, ToMicros: h.SettledMicros, SharesTrace: p.later.TraceIn != "" && p.later.TraceIn == p.earlier.TraceIn}
		if h.Failed { // a retry may have succeeded at any time
			d.ToMicros = send.AtMicros
		}
		send.Deliveries = append(send.Deliveries, d)
	}
	return send
}

// findPerformer sets the candidate's performer from the handlers of its probes.
func (c *candidate) findPerformer(o *origins, nowMicros int64) {
	var sends []sender.Send
	ownSends := 0
	for _, p := range c.probes(nowMicros) {
		if len(p.earlier.handlers) > 0 {
			sends = append(sends, o.sendOf(p))
			ownSends += order(o.original(p.earlier).ProducerClient == o.original(p.later).ProducerClient)
		}
	}
	c.producer = o.original(c.pairs[len(c.pairs)-1].later).ProducerGroup
	if len(sends) < minSends {
		return
	}
	c.Result = sender.Identify(sends, o.producers)
	oneProducerSendsBoth := float64(ownSends) >= mostly*float64(len(sends))
	isHeld := slices.ContainsFunc(c.Candidates, func(group string) bool { return slices.Contains(c.Holders, group) })
	switch isTied := c.Evidence != "" && c.Evidence != sender.ByTiming; {
	case c.Evidence == sender.ByClient && isHeld:
		c.strength, c.isRelated = sameClient, true
	case isTied:
		// A producer that numbers two kinds of messages needs no consumer, and one in its process holds the first by coincidence.
		c.strength, c.isRelated = relatedHolder, isHeld && (c.Evidence == sender.ByName || !oneProducerSendsBoth)
	case len(c.Holders) > 0 && !oneProducerSendsBoth:
		c.strength = someHolder
	}
}

// contest withdraws a candidate's group if another step's consumer explains the same messages as well. The delays can refute
// that explanation.
func (c *candidate) contest(all []*candidate) {
	for _, rival := range all {
		if rival == c || !c.isAccompaniedBy(rival) {
			continue
		}
		t := timesOf(rival, c)
		if waitsForOwnStep := t.pull() > 0; !waitsForOwnStep {
			c.Contest(&rival.Result)
		}
	}
}

// isAccompaniedBy reports whether another candidate precedes nearly all of a candidate's later messages too.
func (c *candidate) isAccompaniedBy(other *candidate) bool {
	both := 0
	for later := range c.earlier {
		both += order(other.earlier[later] != nil)
	}
	return float64(both) >= mostly*float64(len(c.earlier))
}

// groupEvidence returns the value of Link.GroupEvidence.
func (p *performer) groupEvidence() string {
	switch {
	case p.Sender.Group == "":
		return ""
	case p.Evidence == sender.ByName:
		return ByName
	case p.Evidence == sender.ByTiming:
		return ByTiming
	}
	return ByClient
}

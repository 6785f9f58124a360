package flows

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of Link.GroupEvidence, the strongest first. Each requires that the group held the earlier message when the later one was sent.
const (
	ByClient = "client" // the producer has the client ID, or runs in the process, of the consumer that held it
	ByName   = "name"   // the producer group is named after the consumer group
	ByTiming = "timing" // no other group held it
	ByUser   = "user"   // the request has named it
)

// Limits of the messages whose deliveries are read.
const (
	probesPerCandidate = 30
	maxProbes          = 3000
)

// settleTime lets the consumers of a probed message commit their offsets.
const settleTime = 15 * time.Second

// A handling is a consumer group's first delivery of a message.
type handling = compare.Consumed

// A performer is the consumer group that sends a candidate's later messages, as far as deliveries show.
type performer struct {
	holders  []string // the groups that held the earlier messages at that time
	group    string
	evidence string
	strength int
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

// held reports whether a consumer had a message at a time.
func held(h *handling, at int64) bool {
	if h.Failed { // a retry may have succeeded at any time
		return traffic.Held(h.SentMicros, at, at)
	}
	return traffic.Held(h.SentMicros, h.SettledMicros, at)
}

// findPerformer sets the candidate's performer from the handlers of its probes.
func (c *candidate) findPerformer(nowMicros int64) {
	type tally struct{ held, client, process, name int }
	tallies, probed, ownSends := map[string]*tally{}, 0, 0
	for _, p := range c.probes(nowMicros) {
		if len(p.earlier.handlers) == 0 {
			continue
		}
		probed++
		ownSends += order(p.earlier.ProducerClient == p.later.ProducerClient)
		for i := range p.earlier.handlers {
			h := &p.earlier.handlers[i]
			if !held(h, p.later.sentMicros()) {
				continue
			}
			if tallies[h.Group] == nil {
				tallies[h.Group] = &tally{}
			}
			t := tallies[h.Group]
			t.held++
			t.client += order(h.ClientID != "" && h.ClientID == p.later.ProducerClient)
			t.process += order(traffic.SameProcess(h.ClientID, p.later.ProducerClient))
			t.name += order(traffic.NamedAlike(h.Group, p.later.ProducerGroup))
		}
	}
	usual := func(count func(*tally) int) []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(tallies)), func(g string) bool {
			return 3*probed < minKeys || float64(count(tallies[g])) < mostly*float64(probed)
		})
	}
	c.holders = usual(func(t *tally) int { return t.held })
	byClient, byName := usual(func(t *tally) int { return t.client }), usual(func(t *tally) int { return t.name })
	byProcess := usual(func(t *tally) int { return t.process })
	// A producer that sends both messages needs no consumer, and a consumer holds the first by coincidence.
	sendsBoth := float64(ownSends) >= mostly*float64(probed)
	switch {
	case len(byClient) == 1:
		c.group, c.evidence, c.strength = byClient[0], ByClient, sameClient
	case len(byName) == 1:
		c.group, c.evidence, c.strength = byName[0], ByName, relatedHolder
	case sendsBoth && len(byClient) == 0:
		c.holders = nil
	case len(byProcess) == 1:
		c.group, c.evidence, c.strength = byProcess[0], ByClient, relatedHolder
	case len(c.holders) == 1:
		c.group, c.evidence, c.strength = c.holders[0], ByTiming, someHolder
	case len(c.holders) > 1:
		c.strength = someHolder
	}
	c.isRelated = c.strength != noHolder && len(byClient)+len(byName)+len(byProcess) > 0
}

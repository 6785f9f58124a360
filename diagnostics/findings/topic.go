package findings

import (
	"slices"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// forwarder is a dimension derived from signals.Process: the consumer group that the sending process belongs to.
const forwarder signals.Dimension = "forwarder"

// maxValues limits the distinct values that are tracked for one dimension of a topic, such as its tags.
const maxValues = 32

// A topic holds the recent traffic of a topic.
type topic struct {
	name      string
	now       int64 // µs, the end of the newest bucket
	active    int64 // µs
	steps     int   // buckets since the last gap
	brokers   []string
	total     traffic
	parts     map[partKey]*traffic
	values    map[signals.Dimension]int
	truncated map[signals.Dimension]int64 // µs, when the dimension last had too many values or an unknown one
	crowded   int64                       // µs, when any dimension last had too many values
	// Active changes. Each remembers the baseline at the time it was found, because the topic's baseline keeps moving.
	loss, surge, size *change
}

type partKey struct {
	dimension signals.Dimension
	value     string
}

// traffic is the history of a topic or of one of its parts. A part is the messages that have one value in one
// dimension, such as a tag.
type traffic struct {
	buckets series[trafficBucket]
	slots   series[trafficSlot]
	next    trafficBucket
	active  int64 // µs
}

type trafficBucket struct{ messages, bytes float32 }

func messages(b *trafficBucket) float32 { return b.messages }
func bytes(b *trafficBucket) float32    { return b.bytes }

// A trafficSlot summarizes half a minute.
type trafficSlot struct {
	rate float32 // messages per second
	// steady is the rate of a typical bucket (the 60th percentile), or the mean if that is lower. It is 0 if messages
	// came in one burst.
	steady float32
	size   float32 // the mean size; -1 if there were no messages
}

// groupsByProcess returns the groups that each process consumes for.
func (a *Analyzer) groupsByProcess() map[string][]string {
	groups := map[string][]string{}
	for name, g := range a.groups {
		for id := range g.byID {
			if process := signals.ProcessOf(id); !slices.Contains(groups[process], name) {
				groups[process] = append(groups[process], name)
			}
		}
	}
	return groups
}

func (a *Analyzer) addTopic(s *signals.Topic, consumes map[string][]string) {
	t := a.topics[s.Name]
	if t == nil {
		if len(a.topics) >= signals.MaxTopics {
			a.limited = a.now
			return
		}
		t = &topic{name: s.Name, parts: map[partKey]*traffic{}, values: map[signals.Dimension]int{},
			truncated: map[signals.Dimension]int64{}}
		a.topics[s.Name] = t
	}
	t.active = a.now
	t.total.add(s.Traffic, a.now)
	for _, name := range s.Brokers {
		t.brokers = addBroker(t.brokers, name)
	}
	for _, d := range s.Truncated {
		t.truncated[d], t.crowded = a.now, a.now
		if d == signals.Process {
			t.truncated[forwarder] = a.now
		}
	}
	for _, p := range s.Parts {
		if p.Dimension == signals.Producer && p.Value == "" {
			t.truncated[signals.Producer], t.truncated[signals.Process], t.truncated[forwarder] = a.now, a.now, a.now
			continue
		}
		a.addPart(t, partKey{p.Dimension, p.Value}, p.Traffic)
		if p.Dimension == signals.Process {
			for _, group := range consumes[p.Value] {
				a.addPart(t, partKey{forwarder, group}, p.Traffic)
			}
		}
	}
}

func (a *Analyzer) addPart(t *topic, key partKey, more signals.Traffic) {
	p := t.parts[key]
	if p == nil {
		if t.values[key.dimension] >= maxValues || a.parts >= signals.MaxParts {
			t.truncated[key.dimension], t.crowded = a.now, a.now
			return
		}
		// The part had no traffic so far.
		p = &traffic{buckets: make([]trafficBucket, len(t.total.buckets)),
			slots: make([]trafficSlot, len(t.total.slots))}
		for i := range p.slots {
			p.slots[i].size = -1
		}
		t.parts[key] = p
		t.values[key.dimension]++
		a.parts++
	}
	p.add(more, a.now)
}

func (p *traffic) add(more signals.Traffic, now int64) {
	p.next.messages += float32(more.Messages)
	p.next.bytes += float32(more.Bytes)
	p.active = now
}

func (a *Analyzer) closeTopics() {
	for name, t := range a.topics {
		t.now = a.now
		if a.now-t.active > forgetAfter.Microseconds() && t.loss == nil {
			a.parts -= len(t.parts)
			delete(a.topics, name)
			continue
		}
		t.steps++
		learn := t.steps >= learnLag+slot && (t.steps-learnLag)%slot == 0
		t.total.close(learn)
		for key, p := range t.parts {
			p.close(learn)
			if a.now-p.active > forgetAfter.Microseconds() && (t.loss == nil || t.loss.part != key) {
				delete(t.parts, key)
				t.values[key.dimension]--
				a.parts--
			}
		}
	}
}

func (p *traffic) close(learn bool) {
	p.buckets.push(p.next, learnLag+slot)
	p.next = trafficBucket{}
	if !learn {
		return
	}
	buckets := p.buckets.toLearn()
	s := trafficSlot{rate: float32(buckets.rate(messages)), size: -1}
	s.steady = min(s.rate, float32(buckets.quantile(0.6, messages)/stepSeconds))
	if s.rate > 0 {
		s.size = float32(buckets.sum(bytes) / buckets.sum(messages))
	}
	p.slots.push(s, maxSlots)
}

func (t *topic) interrupt() {
	t.steps, t.total.buckets = 0, t.total.buckets[:0]
	for _, p := range t.parts {
		p.buckets = p.buckets[:0]
	}
}

// complete reports whether all values of a dimension were counted throughout the recent buckets.
func (t *topic) complete(d signals.Dimension) bool {
	return t.truncated[d] == 0 || t.now-t.truncated[d] > (learnLag+slot)*stepMicros
}

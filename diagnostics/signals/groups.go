package signals

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Subjects without activity are dropped after these times.
const (
	idleConsumer = 10 * time.Minute
	idleQueue    = time.Hour
)

const maxFailures = 32 // pairs of topic and tag, per group and bucket

type group struct {
	name      string
	consumers map[string]*consumer
	queues    map[trail.QueueRef]*queue
	failures  []Failure
	// extends is set once a consumer has changed a message's invisible time and then kept working on it. Until then a
	// change counts as a failure, because that is how push consumers report one.
	extends bool
}

type consumer struct {
	Consumer       // the counters of the current bucket
	active   int64 // µs, its last delivery or event
	finished int64 // µs, its last completion
	gone     bool  // it left or was dropped; spans may still refer to it
}

func (r *Recorder) group(name string) *group {
	g := r.groups[name]
	if g == nil {
		if len(r.groups) >= MaxGroups {
			r.untracked++
			return nil
		}
		g = &group{name: strings.Clone(name), consumers: map[string]*consumer{}, queues: map[trail.QueueRef]*queue{}}
		r.groups[g.name] = g
	}
	return g
}

func (r *Recorder) consumer(g *group, id string) *consumer {
	id = clip(id)
	c := g.consumers[id]
	if c == nil {
		if r.consumers >= MaxConsumers {
			r.untracked++
			return nil
		}
		c = &consumer{}
		c.ID = strings.Clone(id)
		g.consumers[c.ID] = c
		r.consumers++
	}
	return c
}

// membership records that a consumer joined or left. Groups that have received nothing may use only half of each limit,
// so that many idle groups cannot crowd out the busy ones.
func (r *Recorder) membership(h *trail.Event) {
	code := h.Code()
	if code != trail.ConsumerJoined && code != trail.ConsumerLeft || h.Client == "" {
		return
	}
	g := r.groups[h.Group]
	if (g == nil || len(g.queues) == 0) && (len(r.groups) >= MaxGroups/2 || r.consumers >= MaxConsumers/2) {
		return
	}
	g = r.group(h.Group)
	c := r.consumer(g, h.Client)
	if c == nil {
		return
	}
	if code == trail.ConsumerJoined && c.gone {
		// Use a new consumer value, so that messages still held by the old process are not attributed to the new one.
		c = &consumer{Consumer: c.Consumer}
		g.consumers[c.ID] = c
	}
	c.active = h.AtMicros
	if c.Addr == "" {
		c.Addr = strings.Clone(h.Addr)
	}
	if code == trail.ConsumerJoined {
		c.Joined = h.AtMicros
	} else {
		c.Left, c.gone = h.AtMicros, true
	}
}

func (r *Recorder) countFailure(name, topic, tag string, n int64) {
	g := r.groups[name]
	if g == nil {
		return
	}
	tag = clip(tag)
	i := slices.IndexFunc(g.failures, func(f Failure) bool { return f.Topic == topic && f.Tag == tag })
	switch {
	case i >= 0:
		g.failures[i].Messages += n
	case len(g.failures) < maxFailures:
		g.failures = append(g.failures, Failure{strings.Clone(topic), strings.Clone(tag), n})
	case len(g.failures) == maxFailures: // the rest is counted without a topic
		g.failures = append(g.failures, Failure{Messages: n})
	default:
		g.failures[maxFailures].Messages += n
	}
}

// closeGroup returns the group's signals for the bucket that ends at now, and starts the next one.
func (r *Recorder) closeGroup(g *group, now int64) Group {
	out := Group{Name: g.name, Failures: g.failures}
	g.failures = nil
	for _, q := range g.queues {
		if s := r.closeQueue(q, now); s.Arrived+s.Delivered+s.Filtered+s.Completed+s.Backlog > 0 {
			out.Queues = append(out.Queues, s)
		}
		if now-q.active > idleQueue.Microseconds() {
			r.removeQueue(g, q)
		}
	}
	slices.SortFunc(out.Queues, func(a, b Queue) int { return CompareQueues(a.QueueRef, b.QueueRef) })
	for _, id := range slices.Sorted(maps.Keys(g.consumers)) {
		c := g.consumers[id]
		empty := Consumer{Identity: c.Identity}
		if c.Consumer != empty {
			out.Consumers = append(out.Consumers, c.Consumer)
		}
		if c.gone || c.InFlight == 0 && now-c.active > idleConsumer.Microseconds() {
			c.gone = true
			delete(g.consumers, id)
			r.consumers--
		}
		c.Consumer = empty
	}
	return out
}

// CompareQueues orders queues by topic, broker group and ID.
func CompareQueues(a, b trail.QueueRef) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), strings.Compare(a.Broker, b.Broker),
		cmp.Compare(a.QueueID, b.QueueID))
}

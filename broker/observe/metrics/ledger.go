package metrics

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// ledger carries state from one scrape to the next: which topics and consumer groups have their own
// series, and the totals of the _other series.
type ledger struct {
	mu     sync.Mutex // held while a scrape uses the ledger
	round  uint64
	at     int64 // time of the last scrape, Unix ms
	limits struct{ topics, groups int }

	topics map[string]*topicTally
	groups map[string]*groupCandidate
	out    map[[2]string]*tally // by topic and consumer group
	dead   map[[2]string]*tally // by consumer group and broker group; with an empty broker group, counts messages deleted unread
	sums   map[seriesKey]*sum
	sizes  map[string]*typeSizes // by message type
}

// topicTally is the ledger's state for one topic.
type topicTally struct {
	tally
	candidate
	seen      uint64 // the scrape that last updated now and sizes
	kind      string
	system    bool
	now       counts
	sizes     sizes
	prevSizes sizes // sizes at the previous scrape
	aggregate *sum  // the _other series for the topic's message type
}

// groupCandidate is the ledger's state for one consumer group.
type groupCandidate struct {
	candidate
	round uint64
	out   int64 // messages delivered as of the last scrape
}

// seriesKey identifies a series by its family and labels.
type seriesKey struct {
	family                     byte
	topic, group, kind, broker string
	retry, system              bool
}

// Values of seriesKey.family.
const (
	familyIn = iota
	familyOut
	familyDead
	familyDeleted
)

// sizes holds the bucket counts of a message size histogram.
type sizes [inspect.SizeBuckets]uint64

// typeSizes is the size histogram of one message type, including topics that have been deleted.
type typeSizes struct {
	counts sizes
	bytes  int64
}

func newLedger(topics, groups int) *ledger {
	l := &ledger{topics: map[string]*topicTally{}, groups: map[string]*groupCandidate{}, out: map[[2]string]*tally{},
		dead: map[[2]string]*tally{}, sums: map[seriesKey]*sum{}, sizes: map[string]*typeSizes{}}
	l.limits.topics, l.limits.groups = topics, groups
	return l
}

// begin starts a scrape, and returns the factor by which weights have decayed since the previous one.
func (l *ledger) begin(now int64) (decay float64) {
	decay = decayFactor(max(0, now-l.at))
	l.at = max(l.at, now)
	l.round++
	return decay
}

// sum returns the aggregate series for k, creating it if necessary.
func (l *ledger) sum(k seriesKey) *sum {
	r := l.sums[k]
	if r == nil {
		r = &sum{}
		l.sums[k] = r
	}
	return r
}

// activeSums returns the keys of a family's aggregate series, sorted. It drops those that have been unused
// for a while. If one returns, it restarts from 0, which Prometheus treats as a counter reset.
func (l *ledger) activeSums(family byte) []seriesKey {
	var out []seriesKey
	for k, r := range l.sums {
		if k.family != family {
			continue
		}
		switch {
		case r.until > l.at:
			out = append(out, k)
		case family != familyIn: // familyIn sums are kept: they are few, and topics hold pointers to them
			delete(l.sums, k)
		}
	}
	slices.SortFunc(out, func(a, b seriesKey) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.group, b.group), cmp.Compare(a.kind, b.kind),
			cmp.Compare(a.broker, b.broker), cmp.Compare(boolValue(a.retry), boolValue(b.retry)),
			cmp.Compare(boolValue(a.system), boolValue(b.system)))
	})
	return out
}

// updateTopics reads the counters of all topics, and selects the topics that get their own series.
func (l *ledger) updateTopics(source Source, decay float64) []*topicTally {
	present := make([]*topicTally, 0, len(l.topics))
	source.EachTopic(func(c *inspect.TopicCount) {
		t := l.topics[c.Name]
		if t == nil {
			t = &topicTally{candidate: candidate{name: c.Name}}
			l.topics[c.Name] = t
		}
		if t.round == 0 { // a new topic's weight is its retained messages in all broker groups
			t.weight += float64(c.Stored())
		}
		if t.seen != l.round {
			t.seen, t.now, t.sizes = l.round, counts{}, sizes{}
			if kind := messageType(c.Type); t.aggregate == nil || kind != t.kind || c.System != t.system {
				t.kind, t.system = kind, c.System
				t.aggregate = l.sum(seriesKey{family: familyIn, topic: other, kind: kind, system: c.System})
			}
			present = append(present, t)
		}
		t.now[0] += c.Messages
		t.now[1] += c.Bytes
		for i, n := range c.Sizes {
			t.sizes[i] += n
		}
	})
	if len(present) < len(l.topics) {
		for name, t := range l.topics {
			if t.seen != l.round {
				delete(l.topics, name)
			}
		}
	}
	candidates := make([]*candidate, len(present))
	for i, t := range present {
		if t.round != 0 {
			t.weight = t.weight*decay + float64(max(0, t.now[0]-t.last[0]))
		}
		candidates[i] = &t.candidate
	}
	selectCandidates(candidates, l.limits.topics)
	for _, t := range present {
		l.addSizes(t)
		to := t.aggregate
		if t.selected && t.name != other {
			to = nil
		}
		t.add(t.now, to, l)
	}
	return present
}

// addSizes adds a topic's new messages to the size histogram of its message type.
func (l *ledger) addSizes(t *topicTally) {
	all := l.sizes[t.kind]
	if all == nil {
		all = &typeSizes{}
		l.sizes[t.kind] = all
	}
	for i, n := range t.sizes {
		all.counts[i] += since(n, t.prevSizes[i])
	}
	all.bytes += since(t.now[1], t.last[1])
	t.prevSizes = t.sizes
}

// since returns a counter's increase, treating a decrease as a reset.
func since[N int64 | uint64](now, last N) N {
	if now < last {
		return now
	}
	return now - last
}

// topic returns the label value for a topic in a consumer group's series: its name or _other.
func (l *ledger) topic(name string) string {
	if t := l.topics[name]; t != nil && !t.selected && !strings.HasPrefix(name, retryPrefix) {
		return other
	}
	return name
}

// updateGroups selects the consumer groups that get their own series, preferring those with a problem.
func (l *ledger) updateGroups(all []inspect.GroupLag, decay float64) {
	candidates := make([]*candidate, 0, len(all))
	for i := range all {
		g := &all[i]
		s := l.groups[g.Name]
		if s == nil {
			s = &groupCandidate{candidate: candidate{name: g.Name, weight: float64(g.LagMessages)}}
			l.groups[g.Name] = s
		}
		s.weight = s.weight*decay + float64(since(g.MessagesOut, s.out))
		s.round, s.out, s.urgent = l.round, g.MessagesOut, hasProblem(g, l.at)
		candidates = append(candidates, &s.candidate)
	}
	for name, s := range l.groups {
		if s.round != l.round {
			delete(l.groups, name)
		}
	}
	for k := range l.dead { // keep the entries of broker groups led elsewhere, as leadership may return
		if l.groups[k[0]] == nil {
			delete(l.dead, k)
		}
	}
	selectCandidates(candidates, l.limits.groups)
}

const (
	lateAfter    = 60_000     // ms; a backlog this old counts as a problem
	expiresAfter = 86_400_000 // ms; so does a dead letter that expires this soon
)

// hasProblem reports whether a group may be the subject of an alert: it has an old backlog, a backlog without
// consumers, inconsistent subscriptions, shared client IDs, FIFO topics that it consumes without ordering, or dead
// letters that expire soon. It is false for system groups and on a node that leads no broker group.
func hasProblem(g *inspect.GroupLag, now int64) bool {
	if !g.Leads || g.System {
		return false
	}
	members := len(g.Members) + g.Awaited
	return g.OldestWaiting > 0 && now-g.OldestWaiting > lateAfter || members == 0 && g.LagMessages > 0 ||
		members > 0 && !g.Consistent || len(g.SharedIDs)+len(g.Unordered) > 0 ||
		slices.ContainsFunc(g.Dead, func(d inspect.Dead) bool {
			return d.DeletesAt > 0 &&
				d.DeletesAt-now < expiresAfter
		})
}

// group returns the label value for a consumer group: its name or _other.
func (l *ledger) group(name string) string {
	if s := l.groups[name]; s != nil && (!s.selected || name == other) {
		return other
	}
	return name
}

// track records the current counter values, now, in the tally all[pair], creating it if necessary, and returns the
// tally. Increases go to the pair's own series if named is true, and otherwise to the aggregate series k.
func (l *ledger) track(all map[[2]string]*tally, pair [2]string, now counts, named bool, k seriesKey) *tally {
	t := all[pair]
	if t == nil {
		t = &tally{}
		all[pair] = t
	}
	if named {
		t.add(now, nil, l)
	} else {
		t.add(now, l.sum(k), l)
	}
	return t
}

// pruneOut drops the delivery tallies that this scrape did not update.
func (l *ledger) pruneOut() {
	for k, t := range l.out {
		if t.round != l.round {
			delete(l.out, k)
		}
	}
}

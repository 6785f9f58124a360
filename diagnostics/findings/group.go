package findings

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/trail"
)

// forgetAfter is the time after which a consumer, queue or group without any activity is dropped.
const forgetAfter = 10 * time.Minute

// A group holds the recent history of a consumer group.
type group struct {
	name      string
	now       int64 // µs, the end of the newest bucket
	active    int64 // µs, the last bucket with signals
	brokers   []string
	buckets   series[groupBucket]
	failures  series[[]signals.Failure]
	consumers []*consumer // online ones, sorted by ID
	queues    []*queue    // sorted
	byID      map[string]*consumer
	byRef     map[trail.QueueRef]*queue
	next      []signals.Failure // failures in the bucket that is being assembled

	sessions []session // short sessions of consumers that left recently
	lastLeft int64     // µs; when a consumer last left
	baseline groupBaseline

	lingersSince int64 // µs; start of the slowdown that findLingering reports, or 0 if there is none
	behindSince  int64 // µs; when the backlog started to grow, or 0 if that is not being reported
	wasSlower    bool  // hold times had already risen before behindSince
}

// A groupBucket sums the queues that the group is reading.
type groupBucket struct {
	arrived, completed, backlog float32 // arrived and completed exclude retries, and include filtered messages
	online                      float32
}

func arrived(b *groupBucket) float32   { return b.arrived }
func processed(b *groupBucket) float32 { return b.completed }

type consumer struct {
	signals.Identity
	buckets series[consumerBucket]
	next    signals.Consumer // the bucket that is being assembled
	joined  int64            // µs; 0 if it joined before recording started
	active  int64            // µs
	seen    int64            // µs, its first bucket

	// When the consumer became slow or hung, in µs. A finding continues under weaker conditions than it needs to
	// start, so the rules must remember this.
	slowSince, hungSince int64
	pauses               bool   // it was reported as pausing
	surelyHung           bool   // it was reported as hung, so a single blocking message is ruled out
	unlike               string // the attribute in which it differed from its peers when it joined
	judged               bool   // the consumer has been compared with its peers, so unlike is set
}

// A consumerBucket holds a consumer's counters, and its times in seconds.
type consumerBucket struct {
	delivered, completed, failed, expired float32
	retries, retriesFailed                float32
	inFlight, oldest, stall               float32
	atLeast, atMost                       float32 // the bounds of the mean hold time; -1 if unknown
	ages                                  ages
}

func delivered(b *consumerBucket) float32 { return b.delivered }
func completed(b *consumerBucket) float32 { return b.completed }
func failed(b *consumerBucket) float32    { return b.failed }
func expired(b *consumerBucket) float32   { return b.expired }
func stall(b *consumerBucket) float32     { return b.stall }
func atLeast(b *consumerBucket) float32   { return b.atLeast }
func atMost(b *consumerBucket) float32    { return b.atMost }

type queue struct {
	signals.Queue // the newest bucket
	buckets       series[queueBucket]
	retry         bool
	fresh         bool  // Queue is from the bucket that is being assembled
	active        int64 // µs
	unreadSince   int64 // µs; since then it has had a backlog and no delivery
}

type queueBucket struct{ arrived, delivered, completed, backlog float32 }

func (a *Analyzer) addGroup(s *signals.Group) {
	g := a.groups[s.Name]
	if g == nil {
		if len(a.groups) >= signals.MaxGroups {
			a.limited = a.now
			return
		}
		g = &group{name: s.Name, byID: map[string]*consumer{}, byRef: map[trail.QueueRef]*queue{}}
		a.groups[s.Name] = g
	}
	g.active = a.now
	g.next = append(g.next, s.Failures...)
	for i := range s.Consumers {
		a.addConsumer(g, &s.Consumers[i])
	}
	for i := range s.Queues {
		a.addQueue(g, &s.Queues[i])
	}
}

// addConsumer merges one node's counters of a consumer, which may be connected to several.
func (a *Analyzer) addConsumer(g *group, s *signals.Consumer) {
	c := g.byID[s.ID]
	if c == nil {
		if a.consumers >= signals.MaxConsumers {
			a.limited = a.now
			return
		}
		c = &consumer{Identity: s.Identity, seen: a.now}
		g.byID[s.ID] = c
		a.consumers++
	}
	if s.Protocol != "" {
		c.Identity = s.Identity
	}
	n := &c.next
	n.Joined, n.Left = max(n.Joined, s.Joined), max(n.Left, s.Left)
	n.Delivered += s.Delivered
	n.Completed += s.Completed
	n.Failed += s.Failed
	n.Expired += s.Expired
	n.Retries += s.Retries
	n.RetriesFailed += s.RetriesFailed
	n.InFlight += s.InFlight
	n.Oldest = max(n.Oldest, s.Oldest)
	if s.Completed > 0 && (n.Completed == s.Completed || s.Stall < n.Stall) {
		n.Stall = s.Stall // a consumer that pauses does so on every node
	}
	n.Hold.Samples += s.Hold.Samples
	n.Hold.AtLeast += s.Hold.AtLeast
	n.Hold.AtMost += s.Hold.AtMost
	n.Ages.Add(&s.Ages)
	c.active = a.now
}

func (a *Analyzer) addQueue(g *group, s *signals.Queue) {
	q := g.byRef[s.QueueRef]
	if q == nil {
		if a.queues >= signals.MaxQueues {
			a.limited = a.now
			return
		}
		q = &queue{retry: strings.HasPrefix(s.Topic, trail.RetryPrefix)}
		g.byRef[s.QueueRef] = q
		g.brokers = addBroker(g.brokers, s.Broker)
		g.queues = nil
		a.queues++
	}
	q.Queue, q.fresh, q.active = *s, true, a.now
}

// closeGroups appends the assembled bucket to the history of each group, consumer and queue, and drops those that have
// been idle for forgetAfter.
func (a *Analyzer) closeGroups() {
	for name, g := range a.groups {
		g.now = a.now
		a.consumers -= len(g.byID)
		a.queues -= len(g.byRef)
		if a.now-g.active > forgetAfter.Microseconds() {
			delete(a.groups, name)
			continue
		}
		g.closeConsumers()
		g.closeQueues()
		g.failures.push(g.next, window)
		g.next = nil
		a.consumers += len(g.byID)
		a.queues += len(g.byRef)
	}
}

// commitInterval is signals.CommitInterval with a margin, in seconds.
const commitInterval = 6

func (g *group) closeConsumers() {
	g.consumers = g.consumers[:0]
	for _, id := range slices.Sorted(maps.Keys(g.byID)) {
		c := g.byID[id]
		n := c.next
		c.next = signals.Consumer{}
		if !g.updateMembership(c, &n) || g.now-c.active > forgetAfter.Microseconds() {
			delete(g.byID, id)
			continue
		}
		b := consumerBucket{delivered: float32(n.Delivered), completed: float32(n.Completed), failed: float32(n.Failed),
			expired: float32(n.Expired), retries: float32(n.Retries), retriesFailed: float32(n.RetriesFailed),
			inFlight: float32(n.InFlight), oldest: seconds(n.Oldest), stall: seconds(n.Stall), atLeast: -1, atMost: -1,
			ages: agesOf(&n.Ages)}
		switch h := n.Hold; {
		case h.Samples > 0:
			b.atLeast, b.atMost = seconds(h.AtLeast/h.Samples), seconds(h.AtMost/h.Samples)
		case c.acksEachMessage() && b.oldest > 1: // a message in flight counts with its age so far
			b.atLeast = b.oldest
		case b.oldest > commitInterval:
			b.atLeast = b.oldest - commitInterval
		}
		c.buckets.push(b, history)
		g.consumers = append(g.consumers, c)
	}
}

// acksEachMessage reports whether the consumer acknowledges messages individually, which makes its hold times exact.
func (c *consumer) acksEachMessage() bool { return c.Protocol == "grpc" }

func (g *group) closeQueues() {
	for ref, q := range g.byRef {
		if g.now-q.active > forgetAfter.Microseconds() {
			delete(g.byRef, ref)
			g.queues = nil
		}
	}
	if g.queues == nil {
		g.queues = slices.SortedFunc(maps.Values(g.byRef),
			func(a, b *queue) int { return signals.CompareQueues(a.QueueRef, b.QueueRef) })
	}
	b := groupBucket{online: float32(len(g.consumers))}
	for _, q := range g.queues {
		if !q.fresh {
			q.Queue = signals.Queue{QueueRef: q.QueueRef, Consumer: q.Consumer, Shared: q.Shared}
		}
		q.fresh = false
		q.buckets.push(queueBucket{float32(q.Arrived), float32(q.Delivered), float32(q.Completed), float32(q.Backlog)},
			longWindow+1)
		if q.Delivered+q.Filtered > 0 || q.InFlight > 0 || q.Backlog == 0 {
			q.unreadSince = 0
		} else if q.unreadSince == 0 {
			q.unreadSince = g.now
		}
		if !q.retry {
			b.arrived += float32(q.Arrived)
			b.completed += float32(q.Completed + q.Filtered)
		}
		b.backlog += float32(q.Backlog)
	}
	g.buckets.push(b, history)
}

func (g *group) interrupt() {
	g.buckets, g.failures, g.sessions = g.buckets[:0], g.failures[:0], nil
	g.baseline.calm = 0
	for _, c := range g.byID {
		// Clients reconnect during a gap, so their joins and departures around it mean nothing.
		c.buckets, c.joined, c.judged = c.buckets[:0], 0, true
	}
	for _, q := range g.byRef {
		q.buckets, q.unreadSince = q.buckets[:0], 0
	}
}

// start returns the time at which the oldest of the newest n buckets starts, in microseconds.
func (g *group) start(n int) int64 { return g.now - int64(n)*stepMicros }

// sharesQueues reports whether the group's consumers pop from all queues instead of owning some.
func (g *group) sharesQueues() bool {
	return slices.ContainsFunc(g.queues, func(q *queue) bool { return q.Shared })
}

// topics returns the topics that the group reads, without its retry topics.
func (g *group) topics() (names []string) {
	for _, q := range g.queues {
		if !q.retry && (len(names) == 0 || names[len(names)-1] != q.Topic) {
			names = append(names, q.Topic)
		}
	}
	return names
}

// finding returns a finding about the group and some of its consumers.
func (g *group) finding(code string, severity Severity, since int64, at ...*consumer) *Finding {
	f := newFinding(code, severity, since)
	f.Groups, f.Topics, f.Backlog = []string{g.name}, g.topics(), int64(g.buckets.now().backlog)
	for _, c := range at {
		f.Consumers = append(f.Consumers, c.ID)
	}
	f.set("group", g.name, "online", len(g.consumers), "backlog", f.Backlog)
	if len(at) > 0 {
		f.set("consumers", list(f.Consumers), "count", len(at))
	}
	f.Consumers = f.Consumers[:min(len(at), maxNamed)]
	return f
}

// without returns the consumers that are in none of the other lists.
func without(all []*consumer, lists ...[]*consumer) []*consumer {
	skip := map[*consumer]bool{}
	for _, c := range slices.Concat(lists...) {
		skip[c] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *consumer) bool { return skip[c] })
}

// evaluate applies the rules for a group. A consumer gets at most one finding about its speed, so the more specific
// rules come first, and a growing backlog is reported only if none of them explains it.
func (g *group) evaluate(topics map[string]*topic) (found []*Finding) {
	if len(g.buckets) < window {
		return nil
	}
	add := func(more ...*Finding) (any bool) {
		for _, f := range more {
			if f != nil {
				found, any = append(found, f), true
			}
		}
		return any
	}
	normal := g.baseline.normal()
	hung, f := g.findHung(normal)
	explained := add(f)
	rest := without(g.consumers, hung)
	blocked, stuck := g.findStuckQueues(normal, rest)
	explained = add(stuck...) || explained
	rest = without(rest, blocked)
	lingering, lingers := g.findLingering(normal, rest)
	pausing, f := g.findPauses(normal, without(rest, lingering))
	explained = add(f) || explained
	rest = without(rest, pausing)
	slow, f := g.findSlow(normal, rest)
	if len(slow) == 0 || f == nil && lingers != nil {
		slow, f = lingering, lingers
	}
	explained = add(f) || explained || len(hung) > 0 || normal.known && len(slow) > 0
	explained = add(g.findFailures(normal, topics), g.findLateAcks(without(g.consumers, hung))) || explained
	explained = add(g.findRestarts(), g.findOffline(), g.findUnreadQueues()) || explained
	if !explained {
		add(g.findBacklogCause(normal))
	}
	g.learn(found)
	add(g.findOutlier())
	return found
}

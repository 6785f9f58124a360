package simulation

import (
	"fmt"
	"math"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A model is a kind of client; see the package comment.
type model int

const (
	pull model = iota
	push
	simple
)

func (m model) String() string { return [...]string{"pull", "push", "simple"}[m] }

// These are the defaults of the official clients and of the broker.
const (
	pullBatch      = 32
	pullBuffer     = 1000
	pullSpan       = 2000
	pushBuffer     = 1024
	commitBatching = second / 5
	invisibleTime  = 30 * second
)

type group struct {
	w         *world
	name      string
	model     model
	topic     *topic
	retries   *topic
	queues    []*queue // the last one is the retry queue
	consumers []*consumer
	output    *topic // topic to which consumers forward what they process, or nil
	partner   *group // another group that depends on the same service, or nil
	loaded    bool   // copied from shape.loaded

	threads  int
	batch    int     // messages per receive, for simple consumers
	seconds  float64 // the mean processing time
	spread   float64 // the standard deviation of the logarithm of the processing time
	version  string
	network  string
	failures [3]float64 // the probability of a failure, by tag
	// slowdown, if set, returns a processing time in seconds, which replaces the usual one if it is longer.
	slowdown func(c *consumer) float64
	blocks   bool        // the next message never finishes
	leased   []*consumer // simple consumers whose batch has not expired
	delivery trail.StoredDelivery
	settled  trail.StoredSettlement
}

// A queue is a group's position in a queue.
type queue struct {
	topic *topic
	id    int
	next  int64 // the next offset to deliver

	// The remaining fields are used only for pull consumers.
	owner      *consumer
	generation int
	head       int64  // the lowest offset that the owner has not finished
	done       []bool // whether each offset from head up to next is finished
	buffered   int
	committed  int64
	noted      int64 // the offset that the broker has received but not yet logged
	notedAt    int64
	loggedAt   int64
}

type consumer struct {
	g                 *group
	id, addr, version string
	started           int64
	phase             int64 // offset of its commit within the five-second period, in seconds
	jobs              []job
	busy, holding     int
	gone              bool

	// A simple consumer's current batch.
	batches   int
	expiresAt int64
	expiry    func()
	expired   bool

	hung        bool
	pausedUntil int64
	failure     float64
}

// A job is a message that a consumer holds.
type job struct {
	by         *consumer
	queue      *queue
	offset     int64
	generation int
}

func (w *world) addGroup(name string, t *topic, m model) *group {
	g := &group{w: w, name: name, model: m, topic: t, version: "5.1.4", network: "10.2",
		threads: oneOf(w, 1, 4, 20, 20),
		batch:   oneOf(w, 1, 8, 16), spread: oneOf(w, 0.05, 0.3, 0.6, 1)}
	g.retries = &topic{w: w, name: trail.RetryPrefix + name, queues: make([][]message, 1), owner: g}
	g.retries.row.OriginTopic = t.name
	for id := range t.queues {
		g.queues = append(g.queues, &queue{topic: t, id: id})
	}
	g.queues = append(g.queues, &queue{topic: g.retries})
	if m == simple {
		g.threads = 1
	}
	if w.chance(0.3) {
		share := w.logUniform(0.001, 0.02)
		g.failures = [3]float64{share, share, share}
	}
	t.readers, w.groups = append(t.readers, g), append(w.groups, g)
	return g
}

// capacity returns the arrival rate at which the busiest consumer is fully loaded.
func (g *group) capacity() float64 {
	n, queues := float64(len(g.consumers)), float64(len(g.topic.queues))
	if g.model == pull {
		n = queues / math.Ceil(queues/n)
	}
	return n * float64(g.threads) / g.seconds
}

// join starts a consumer, on a new host unless one is given.
func (g *group) join(host string) *consumer {
	w := g.w
	w.clients++
	if host == "" {
		host = fmt.Sprintf("%s.%d.%d", g.network, w.clients/250%250, w.clients%250+1)
	}
	c := &consumer{g: g, id: fmt.Sprintf("%s@%d#1", host, w.clients), addr: host + ":50000", version: g.version,
		started: w.now, phase: w.rand.Int64N(5)}
	g.consumers = append(g.consumers, c)
	c.announce(trail.ConsumerJoined)
	return c
}

// leave ends a consumer. One that crashes does not commit first.
func (c *consumer) leave(crash bool) {
	g := c.g
	if c.gone {
		return
	}
	for _, q := range g.queues {
		if q.owner == c && !crash {
			g.commit(q)
			g.log(q)
		}
	}
	c.gone = true
	for _, j := range c.jobs {
		c.abandon(j)
	}
	g.consumers = slices.DeleteFunc(g.consumers, func(other *consumer) bool { return other == c })
	c.announce(trail.ConsumerLeft)
}

// abandon schedules the expiry of the lease on a message that a push consumer will not finish. It does nothing for
// other models; watch expires the leases of simple consumers.
func (c *consumer) abandon(j job) {
	if g := c.g; g.model == push {
		g.w.at(g.w.now+g.w.rand.Int64N(50*second)+10*second, func() { g.expire(j) })
	}
}

func (c *consumer) announce(code string) {
	g := c.g
	g.w.recorder.Event(&trail.Event{AtMicros: g.w.now, Kind: trail.KindRebalance, Group: g.name, Client: c.id,
		Addr: c.addr, Detail: map[string]string{trail.DetailCode: code}})
	g.w.at(g.w.now+g.w.rand.Int64N(second), g.rebalance)
}

func (g *group) rebalance() {
	for i, q := range g.queues {
		var owner *consumer
		if n := len(g.consumers); g.model == pull && n > 0 {
			owner = g.consumers[i%(len(g.queues)-1)%n]
		}
		if owner != q.owner {
			if q.owner != nil && !q.owner.gone {
				g.commit(q)
				g.log(q)
			}
			q.owner, q.next, q.head, q.noted, q.done, q.buffered = owner, q.committed, q.committed, q.committed, nil, 0
			q.generation++
		}
		g.offer(q)
	}
}

// offer delivers a queue's waiting messages to consumers that can accept more.
func (g *group) offer(q *queue) {
	for q.next < int64(len(q.topic.queues[q.id])) {
		c, room := g.receiver(q)
		if c == nil {
			return
		}
		g.deliver(q, c, min(room, len(q.topic.queues[q.id])-int(q.next)))
	}
}

func (g *group) receiver(q *queue) (c *consumer, room int) {
	if g.model == pull {
		c = q.owner
		if c == nil || c.gone || q.buffered > pullBuffer || len(q.done) > pullSpan {
			return nil, 0
		}
		return c, pullBatch
	}
	for i, first := 0, g.w.rand.IntN(max(1, len(g.consumers))); i < len(g.consumers); i++ {
		c = g.consumers[(first+i)%len(g.consumers)]
		if g.model == push && c.holding <= pushBuffer-pullBatch {
			return c, pullBatch
		}
		if g.model == simple && c.holding == 0 { // its long poll is waiting, even if it is paused
			return c, g.batch
		}
	}
	return nil, 0
}

func (g *group) deliver(q *queue, c *consumer, n int) {
	d := &g.delivery.Delivery
	d.Broker, d.Topic, d.QueueID, d.Group, d.Client, d.Addr = broker, q.topic.name, int32(q.id), g.name, c.id, c.addr
	d.From, d.To, d.Messages, d.SentMicros = q.next, q.next+int64(n), uint32(n), g.w.now
	d.Language, d.Version, d.Protocol = "JAVA", c.version, "grpc"
	if g.model == pull {
		d.Protocol = "remoting"
		q.buffered += n
	}
	g.w.recorder.Delivery(&g.delivery)
	for range n {
		j := job{c, q, q.next, q.generation}
		c.jobs = append(c.jobs, j)
		if g.model == pull {
			q.done = append(q.done, false)
		}
		q.next++
	}
	if g.model == simple {
		g.watch(c, c.jobs[len(c.jobs)-n], n)
	}
	if g.model == pull {
		g.commit(q) // with the next pull, which follows at once
	}
	c.holding += n
	c.work()
}

// watch expires the part of a simple consumer's batch that is unfinished when its invisible time ends.
func (g *group) watch(c *consumer, first job, n int) {
	c.batches++
	batch := c.batches
	c.expired = false
	c.expiry = func() {
		if c.batches != batch {
			return
		}
		c.expired = true
		for i := n - c.holding; i < n; i++ {
			g.expire(job{by: c, queue: first.queue, offset: first.offset + int64(i)})
		}
	}
	c.expiresAt = g.w.now + invisibleTime
	if !slices.Contains(g.leased, c) {
		g.leased = append(g.leased, c)
	}
}

func (c *consumer) work() {
	g, w := c.g, c.g.w
	for c.busy < g.threads && len(c.jobs) > 0 {
		j := c.jobs[0]
		c.jobs = c.jobs[1:]
		if j.generation != j.queue.generation {
			c.holding--
			continue
		}
		c.busy++
		if c.hung {
			continue
		}
		if g.blocks && j.queue.topic == g.topic {
			g.blocks = false
			continue
		}
		seconds := g.seconds
		if w.now-c.started < 15*second { // a new JVM is slower until its code is compiled
			seconds *= 2
		}
		if g.slowdown != nil {
			seconds = max(seconds, g.slowdown(c))
		}
		seconds *= math.Exp(g.spread*w.rand.NormFloat64() - g.spread*g.spread/2)
		w.push(event{at: w.now + int64(seconds*1e6) + 500, job: j})
	}
}

func (c *consumer) finish(j job) {
	g, w, q := c.g, c.g.w, j.queue
	if c.gone {
		c.abandon(j)
		return
	}
	if w.now < c.pausedUntil {
		w.push(event{at: c.pausedUntil, job: j})
		return
	}
	c.busy--
	c.holding--
	m := q.topic.queues[q.id][j.offset]
	fails := w.chance(max(c.failure, g.failures[m.tag]))
	if !fails && g.output != nil {
		g.output.send(&sender{group: g.name + "-output", client: c.id, addr: c.addr, size: 200})
	}
	switch {
	case g.model == pull:
		g.finishPulled(j, m, fails)
	case g.model == simple && c.expired: // the broker rejects an ack after the lease has expired
	case fails:
		g.settle(q, c.id, "invisible-changed", j.offset, j.offset+1, w.now)
		w.at(w.now+backoff(m), func() { g.expire(j) })
	default:
		g.settle(q, c.id, "acknowledged", j.offset, j.offset+1, w.now)
	}
	c.work()
	if g.model == simple && c.holding == 0 || g.model == push && c.holding == pushBuffer-pullBatch {
		g.offerAll()
	}
}

func (g *group) offerAll() {
	for i, first := 0, g.w.rand.IntN(len(g.queues)); i < len(g.queues); i++ {
		g.offer(g.queues[(first+i)%len(g.queues)])
	}
}

func (g *group) finishPulled(j job, m message, fails bool) {
	q := j.queue
	if j.generation != q.generation {
		return
	}
	if fails {
		g.settle(q, j.by.id, "sent-back", j.offset, j.offset+1, g.w.now)
		g.w.recorder.Message(&trail.StoredMessage{Message: trail.Message{Broker: broker, Topic: trail.ScheduleTopic,
			Timing: trail.TimingParked, RealTopic: g.retries.name, OriginTopic: g.topic.name, Tag: tags[m.tag]}})
		g.retries.row.Timing = trail.TimingFired
		g.w.at(g.w.now+backoff(m), func() { g.retry(m) })
	}
	q.done[j.offset-q.head] = true
	q.buffered--
	for len(q.done) > 0 && q.done[0] {
		q.done, q.head = q.done[1:], q.head+1
	}
	g.offer(q)
}

func backoff(m message) int64 {
	return [...]int64{10, 30, 60, 120, 180}[min(int(m.attempt), 4)] * second
}

func (g *group) retry(m message) {
	m.attempt++
	if m.attempt <= 16 {
		g.retries.store(0, m)
	}
}

func (g *group) expire(j job) {
	g.settle(j.queue, "", "lease-expired", j.offset, j.offset+1, g.w.now)
	g.retry(j.queue.topic.queues[j.queue.id][j.offset])
}

func (g *group) settle(q *queue, client, outcome string, from, to, at int64) {
	s := &g.settled.Settlement
	s.Broker, s.Topic, s.QueueID, s.Group, s.Client = broker, q.topic.name, int32(q.id), g.name, client
	s.Outcome, s.From, s.To, s.AtMicros = outcome, from, to, at
	g.w.recorder.Settlement(&g.settled)
}

// commit sends the owner's offset to the broker, which logs only the newest of those that arrive close together.
func (g *group) commit(q *queue) {
	if g.w.now-q.loggedAt >= commitBatching {
		g.log(q)
	}
	if q.head != q.noted {
		q.noted, q.notedAt = q.head, g.w.now
	}
}

func (g *group) log(q *queue) {
	if q.noted != q.committed && q.owner != nil {
		g.settle(q, q.owner.id, "acknowledged", q.committed, q.noted, q.notedAt)
		q.committed, q.loggedAt = q.noted, g.w.now
	}
}

// tick runs once a second.
func (g *group) tick() {
	now := g.w.now
	g.leased = slices.DeleteFunc(g.leased, func(c *consumer) bool {
		if now < c.expiresAt {
			return false
		}
		g.w.at(now, c.expiry)
		return true
	})
	if g.model != pull {
		g.offerAll()
		return
	}
	for _, q := range g.queues {
		if q.owner != nil && !q.owner.gone && now/second%5 == q.owner.phase {
			g.log(q)
			g.commit(q)
		}
		g.log(q)
	}
}

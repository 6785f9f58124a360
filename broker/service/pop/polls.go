package pop

import (
	"container/heap"
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Limits on long polling (BrokerConfig.popPollingSize, maxPopPollingSize).
const (
	maxPolls       = 100_000 // waiting requests in total
	pollsPerQueue  = 1024    // waiting requests per group, topic and queue
	workers        = 2
	maxSpawned     = 10_000 // pops running on their own goroutine
	maxSpareScopes = 64     // scopes kept for reuse
	AnyQueue       = -1
	waiterBytes    = 3 << 10 // approximate memory of a waiting request, including that of its protocol
)

// scopeKey identifies a scope.
type scopeKey struct{ group, topic string }

// scope is the state shared by all pops of one group on one topic. It exists while at least one
// such pop is in progress, and is notified of new messages in the topic's queues during that time.
type scope struct {
	scopeKey
	refs    int
	locks   map[queueKey]lockState
	waiting map[int32]*list.List // lists of *waiter, by queue ID
	watched *watched
	// Notification counters. news counts the notifications that apply to every queue, newsOf those that apply to one
	// queue, by queue ID, and newsOfAll both kinds. A pop that finds nothing tries again instead of waiting if the
	// count from notificationsFor changed during its attempt, so no wakeup is lost.
	news, newsOfAll uint64
	newsOf          map[int32]uint64
}

// queueKey identifies a queue that a pop has locked.
type queueKey struct {
	topic string
	queue int32
}

type lockState struct {
	wanted bool  // another pop skipped the queue because of this lock
	next   int64 // end offset of the planned lease, or 0 if unknown; priority topics only
}

// watched is a topic whose new messages are reported to scopes.
type watched struct {
	topic  *queue.Topic
	queues []*queue.Queue
	scopes map[*scope]struct{}
}

// waits tracks the pops in progress, including those that are waiting for messages.
type waits struct {
	s        *Service
	revives  atomic.Int64  // counter for assigning revive queue IDs
	reviving chan struct{} // semaphore that limits the revivals in flight

	mu       sync.Mutex
	scopes   map[scopeKey]*scope
	spare    []*scope // unused scopes, without locks or waiters
	topics   map[string]*watched
	byClient map[*core.Client]map[*waiter]struct{}
	gated    map[*scope]struct{} // scopes in which a pause or a rate limit held back a pop since the last sweep
	heap     core.WaitHeap[*waiter]
	ready    []func()
	cond     sync.Cond
	closed   bool
	spawned  int // pops running on their own goroutine
	kick     chan struct{}
	stop     chan struct{}
	workers  sync.WaitGroup
}

// waiter is the long-polling state of one request.
type waiter struct {
	s      *Service
	scope  *scope // nil after end
	client *core.Client
	queue  int32
	core.Waiting
	extra int            // memory of the request in addition to waiterBytes
	since int64          // when the request first waited, in Unix µs; 0 if it never did
	seen  uint64         // notification count at the start of the last attempt
	elem  *list.Element  // element in scope.waiting
	again func()         // makes another attempt
	over  func(code int) // responds without messages
}

func (p *waits) init(s *Service) {
	p.s, p.scopes, p.topics, p.byClient = s, map[scopeKey]*scope{}, map[string]*watched{},
		map[*core.Client]map[*waiter]struct{}{}
	p.gated = map[*scope]struct{}{}
	p.cond.L, p.kick, p.stop, p.reviving = &p.mu, make(chan struct{}, 1), make(chan struct{}),
		make(chan struct{}, maxRevivals)
}

func (p *waits) start() {
	p.workers.Add(workers + 1)
	for range workers {
		go p.work()
	}
	go p.sweep()
}

// close responds to all waiting requests and stops the workers. A pop with a proposal in flight
// gets its response when the proposal completes or fails.
func (p *waits) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.release()
	close(p.stop)
	p.cond.Broadcast()
	p.workers.Wait()
}

// run runs f on a worker, or on the calling goroutine after close.
func (p *waits) run(f func()) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		f()
		return
	}
	p.readyLocked(f)
	p.mu.Unlock()
}

// spawn runs f on a new goroutine. It returns false if too many are running or p is closed.
func (p *waits) spawn(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.spawned >= maxSpawned {
		return false
	}
	p.spawned++
	p.workers.Go(func() {
		f()
		p.mu.Lock()
		p.spawned--
		p.mu.Unlock()
	})
	return true
}

func (p *waits) readyLocked(f func()) {
	p.ready = append(p.ready, f)
	p.cond.Signal()
}

func (p *waits) work() {
	defer p.workers.Done()
	for {
		p.mu.Lock()
		for len(p.ready) == 0 && !p.closed {
			p.cond.Wait()
		}
		if len(p.ready) == 0 {
			p.mu.Unlock()
			return
		}
		f := p.ready[0]
		p.ready[0] = nil
		p.ready = p.ready[1:]
		if len(p.ready) == 0 {
			p.ready = nil
		}
		p.mu.Unlock()
		f()
	}
}

// revive returns the revive queue ID for a response.
func (p *waits) revive(ordered bool) int32 {
	if ordered {
		return reviveOrdered
	}
	return int32(uint64(p.revives.Add(1)) % reviveQueues)
}

// PendingPolls returns the number of requests that are waiting for messages.
func (s *Service) PendingPolls() int {
	s.waits.mu.Lock()
	defer s.waits.mu.Unlock()
	return len(s.waits.heap)
}

// begin adds w to its scope, creating the scope if necessary. Notifications start with the first
// call to startAttempt.
func (w *waiter) begin(s *Service, c *core.Client, in scopeKey, queue int32, deadline int64) {
	w.s, w.client, w.queue, w.At = s, c, max(queue, AnyQueue), -1
	w.Deadline = deadline
	p := &s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	w.scope = p.scopes[in]
	if w.scope == nil {
		w.scope = p.newScopeLocked(in)
		p.scopes[in] = w.scope
	}
	w.scope.refs++
}

// newScopeLocked returns a scope without locks or waiters. A reused scope keeps its old
// notification totals, which is harmless because only changes matter. Scopes are reused because
// with a backlog most of them last for only one pop.
func (p *waits) newScopeLocked(k scopeKey) *scope {
	n := len(p.spare)
	if n == 0 {
		return &scope{scopeKey: k, locks: map[queueKey]lockState{}, waiting: map[int32]*list.List{},
			newsOf: map[int32]uint64{}}
	}
	in := p.spare[n-1]
	p.spare = p.spare[:n-1]
	in.scopeKey = k
	return in
}

// end removes w from its scope. It is idempotent.
func (w *waiter) end() {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removeLocked(w)
	in := w.scope
	w.scope = nil
	if in == nil {
		return
	}
	in.refs--
	if in.refs > 0 {
		return
	}
	p.unwatchLocked(in)
	delete(p.scopes, in.scopeKey)
	delete(p.gated, in)
	if len(p.spare) < maxSpareScopes {
		clear(in.locks)
		clear(in.newsOf)
		p.spare = append(p.spare, in)
	}
}

// watchLocked subscribes a scope to new messages in its topic's queues, including queues added
// since the last call.
func (p *waits) watchLocked(in *scope) {
	e, ok := p.s.store.Catalog.Topic(in.topic)
	if !ok {
		return
	}
	t := p.s.store.TopicQueues(e)
	if in.watched != nil && in.watched.topic != t { // the topic was recreated
		p.unwatchLocked(in)
	}
	w := p.topics[in.topic]
	if w == nil || w.topic != t {
		w = &watched{topic: t, scopes: map[*scope]struct{}{}}
		p.topics[in.topic] = w
	}
	for id := int32(len(w.queues)); id < e.ReadQueues; id++ {
		q := t.Queue(id)
		q.Waiters.Add(1)
		w.queues = append(w.queues, q)
	}
	w.scopes[in], in.watched = struct{}{}, w
}

func (p *waits) unwatchLocked(in *scope) {
	w := in.watched
	in.watched = nil
	if w == nil {
		return
	}
	delete(w.scopes, in)
	if len(w.scopes) > 0 {
		return
	}
	for _, q := range w.queues {
		q.Waiters.Add(-1)
	}
	if p.topics[in.topic] == w {
		delete(p.topics, in.topic)
	}
}

// gone reports whether the client has disconnected.
func (w *waiter) gone() bool { return w.client != nil && w.client.Closed() }

// startAttempt saves the notification count, so that hold can detect messages that arrive during
// the attempt.
func (w *waiter) startAttempt() {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watchLocked(w.scope)
	w.seen = w.scope.notificationsFor(w.queue)
}

// forceRetry makes the next call to hold schedule another attempt instead of waiting.
func (w *waiter) forceRetry() { w.seen-- }

func (in *scope) notificationsFor(queue int32) uint64 {
	if queue == AnyQueue {
		return in.newsOfAll
	}
	return in.news + in.newsOf[queue]
}

// lock tries to lock a queue for planning. It returns false if another pop holds the lock, in which
// case unlock will wake a waiter.
func (w *waiter) lock(topic string, queue int32) bool {
	p, k := &w.s.waits, queueKey{topic, queue}
	p.mu.Lock()
	defer p.mu.Unlock()
	l, taken := w.scope.locks[k]
	l.wanted = taken
	w.scope.locks[k] = l
	return !taken
}

func (w *waiter) unlock(topic string, queue int32) {
	p, k := &w.s.waits, queueKey{topic, queue}
	p.mu.Lock()
	defer p.mu.Unlock()
	l := w.scope.locks[k]
	delete(w.scope.locks, k)
	if l.wanted {
		p.notifyLocked(w.scope, AnyQueue)
	}
}

// wakeNext wakes the next waiters in the scope, because messages may remain.
func (w *waiter) wakeNext() {
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.scope != nil {
		p.notifyLocked(w.scope, AnyQueue)
	}
}

// notifyLocked wakes the first waiter for queue id and the first waiter for any queue. If id is
// AnyQueue, it wakes the first waiter of every list.
func (p *waits) notifyLocked(in *scope, id int32) {
	in.newsOfAll++
	if id == AnyQueue {
		in.news++
		for _, waiting := range in.waiting {
			p.wakeLocked(waiting)
		}
		return
	}
	in.newsOf[id]++
	p.wakeLocked(in.waiting[AnyQueue])
	p.wakeLocked(in.waiting[id])
}

// wakeLocked schedules another attempt for the first waiter in the list.
func (p *waits) wakeLocked(waiting *list.List) {
	if waiting == nil || waiting.Len() == 0 {
		return
	}
	w := waiting.Front().Value.(*waiter)
	p.removeLocked(w)
	p.readyLocked(w.again)
}

// removeLocked removes w from the wait lists and the deadline heap, if it is waiting.
func (p *waits) removeLocked(w *waiter) {
	if w.At < 0 {
		return
	}
	heap.Remove(&p.heap, w.At)
	p.s.store.Opts.Memory.Polls.Add(-waiterBytes - w.extra)
	waiting := w.scope.waiting[w.queue]
	waiting.Remove(w.elem)
	if waiting.Len() == 0 {
		delete(w.scope.waiting, w.queue)
	}
	w.elem = nil
	delete(p.byClient[w.client], w)
	if len(p.byClient[w.client]) == 0 {
		delete(p.byClient, w.client)
	}
}

// hold makes w wait until it is notified or its deadline passes. If a notification has already arrived, it
// schedules another attempt instead. It returns 0 in both cases, or a response code if w cannot wait.
func (w *waiter) hold() (code int) {
	now := time.Now().UnixMicro()
	p := &w.s.waits
	p.mu.Lock()
	defer p.mu.Unlock()
	in := w.scope
	waiting := in.waiting[w.queue]
	switch {
	case w.Deadline <= now/1000 || p.closed:
		return core.CodePollingTimeout
	case in.notificationsFor(w.queue) != w.seen:
		p.readyLocked(w.again)
		return 0
	case len(p.heap) >= maxPolls, waiting != nil && waiting.Len() >= pollsPerQueue,
		len(p.byClient[w.client]) >= core.PollsPerClient, !p.s.store.Opts.Memory.Polls.Admit():
		return core.CodePollingFull
	}
	if w.since == 0 {
		w.since = now
	}
	if waiting == nil {
		waiting = list.New()
		in.waiting[w.queue] = waiting
	}
	w.elem = waiting.PushBack(w)
	if p.byClient[w.client] == nil {
		p.byClient[w.client] = map[*waiter]struct{}{}
	}
	p.byClient[w.client][w] = struct{}{}
	heap.Push(&p.heap, w)
	p.s.store.Opts.Memory.Polls.Add(waiterBytes + w.extra)
	if len(p.heap) == 1 {
		select {
		case p.kick <- struct{}{}:
		default:
		}
	}
	return 0
}

// stored is called on the shard's goroutine when q has new messages.
func (p *waits) stored(q *queue.Queue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.topics[q.Topic]
	if w == nil {
		return
	}
	for in := range w.scopes {
		p.notifyLocked(in, q.ID)
	}
}

// notify wakes waiting pops of a group on a topic, for example after messages were revived or an
// ordered queue was unblocked.
func (p *waits) notify(group, topic string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if in := p.scopes[scopeKey{group, topic}]; in != nil {
		p.notifyLocked(in, AnyQueue)
	}
}

// release responds to all waiting requests as if they had timed out.
func (p *waits) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expireLocked(func(*waiter) bool { return true })
}

func (p *waits) releaseClient(c *core.Client) (released bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for w := range p.byClient[c] {
		p.removeLocked(w)
		p.readyLocked(func() { w.over(core.CodePollingTimeout) })
		released = true
	}
	return released
}

func (p *waits) expireLocked(which func(first *waiter) bool) {
	for len(p.heap) > 0 && which(p.heap[0]) {
		w := p.heap[0]
		p.removeLocked(w)
		p.readyLocked(func() { w.over(core.CodePollingTimeout) })
	}
}

// cancel drops the waiting requests of a closed connection.
func (p *waits) cancel(c *core.Client) {
	p.mu.Lock()
	var held []*waiter
	for w := range p.byClient[c] {
		held = append(held, w)
	}
	for _, w := range held {
		p.removeLocked(w)
	}
	p.mu.Unlock()
	for _, w := range held {
		w.end()
	}
}

// sweep periodically responds to the requests whose deadline has passed.
func (p *waits) sweep() {
	defer p.workers.Done()
	tick := ticker.NewTicker(core.SweepEvery)
	defer tick.Stop()
	for {
		var now time.Time
		kicked := false
		select {
		case now = <-tick.C:
		case <-p.kick:
			now, kicked = time.Now(), true
		case <-p.stop:
			return
		}
		p.notifyResets()
		p.mu.Lock()
		p.expireLocked(func(w *waiter) bool { return w.Deadline <= now.UnixMilli() })
		wait := core.SweepIdle
		if len(p.heap) > 0 {
			wait = core.SweepEvery
		}
		offset := core.SweepOffset(len(p.gated) > 0)
		if !kicked { // a gated pop kicks the sweeper when it waits again
			p.notifyGatedLocked()
		}
		p.mu.Unlock()
		tick.RearmOffset(wait, offset)
	}
}

// notifyResets wakes the pops that wait on a queue whose offset was reset. Their next attempt picks
// up the reset.
func (p *waits) notifyResets() {
	for _, k := range p.s.deps.Resets() {
		p.notify(k.Group, originOf(k.Topic, k.Group))
	}
}

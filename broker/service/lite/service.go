package lite

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Limits and intervals.
const (
	// SubscriptionsMax limits the subscriptions of all clients together. A lite topic with two
	// subscribers counts twice.
	SubscriptionsMax = 5_000_000
	maxSessions      = 200_000
	// maxReady limits the ready list of a wildcard session. After an overflow, the session rescans
	// once the list is empty.
	maxReady = 100_000
	// SessionTimeoutMillis is how long an inactive session is kept (liteSubscriptionCheckTimeoutMills).
	SessionTimeoutMillis = 180_000
	sweepEvery           = 10 * time.Second
	shared               = "*" // client name of a wildcard group's session
)

// Deps holds the functions of the rest of the service that this package depends on.
type Deps struct {
	// Wake wakes a client's waiting pop.
	Wake func(group, parent, client string)
	// Reset stores new consumer offsets.
	Reset func([]entry.Offset) *core.Error
	// Unread reports messages that retention deleted before a group consumed them.
	Unread func(Unread)
}

// Service manages the lite topic subscriptions of one broker group.
type Service struct {
	store *core.Store
	deps  Deps

	mu       sync.Mutex
	sessions map[sessionKey]*session
	topics   map[string]map[string][]*session // subscribing sessions, by parent and lite topic
	wild     map[string][]*session            // wildcard sessions, by parent
	count    int                              // number of subscriptions
	lags     sync.Map                         // group and parent → cachedLags
	any      atomic.Bool                      // set when the first session is created
	term     uint64                           // raft term in which all sessions were last rescanned

	taken deletedRange

	stored struct {
		mu   sync.Mutex
		list []name
		kick chan struct{}
	}
}

type sessionKey struct{ group, client string }

type name struct{ parent, name string }

// session holds a client's subscriptions and tracks which of them are ready.
type session struct {
	s      *Service
	key    sessionKey
	parent string
	topics map[string]struct{}
	seen   int64 // time of the last activity, in Unix ms

	whole bool                // Restore is disabled: the client sent its full list, or unsubscribed too often
	left  map[string]struct{} // lite topics that the client has unsubscribed from; nil once whole is true

	ready      []string // FIFO queue of ready lite topics; its head is at index first
	first      int
	inReady    map[string]struct{} // the queued lite topics, as a set
	overflowed bool                // ready overflowed; rescan when it is empty
}

// New returns a Service without subscriptions.
func New(st *core.Store, deps Deps) *Service {
	s := &Service{store: st, deps: deps, sessions: map[sessionKey]*session{},
		topics: map[string]map[string][]*session{}, wild: map[string][]*session{}}
	s.stored.kick, s.taken.kick = make(chan struct{}, 1), make(chan struct{}, 1)
	return s
}

// Start starts the background goroutines.
func (s *Service) Start() {
	s.store.Workers.Add(2)
	go s.work()
	go s.countDeleted()
}

// Stored reports that a lite topic has a new message. It is called on the shard's goroutine and
// does not block.
func (s *Service) Stored(parent, liteTopic string) {
	if !s.any.Load() {
		return
	}
	s.stored.mu.Lock()
	s.stored.list = append(s.stored.list, name{parent, liteTopic})
	first := len(s.stored.list) == 1
	s.stored.mu.Unlock()
	if first {
		select {
		case s.stored.kick <- struct{}{}:
		default:
		}
	}
}

func (s *Service) work() {
	defer s.store.Workers.Done()
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	var list []name
	for {
		select {
		case <-s.stored.kick:
			s.stored.mu.Lock()
			list, s.stored.list = s.stored.list, list[:0]
			s.stored.mu.Unlock()
			for _, n := range list {
				s.wake(n, "")
			}
			clear(list)
		case now := <-sweep.C:
			s.sweep(now.UnixMilli())
		case <-s.store.Stop:
			return
		}
	}
}

// wake marks a lite topic as ready for its subscribers in group, or in all groups if group is
// empty, and wakes their pops.
func (s *Service) wake(n name, group string) {
	s.mu.Lock()
	var toWake []*session
	for _, list := range [][]*session{s.topics[n.parent][n.name], s.wild[n.parent]} {
		for _, c := range list {
			if group == "" || c.key.group == group {
				c.markReadyLocked(n.name)
				toWake = append(toWake, c)
			}
		}
	}
	s.mu.Unlock()
	for _, c := range toWake {
		s.deps.Wake(c.key.group, c.parent, c.key.client)
	}
}

func (c *session) markReadyLocked(liteTopic string) {
	if _, ok := c.inReady[liteTopic]; ok {
		return
	}
	if len(c.inReady) >= maxReady && c.key.client == shared {
		c.overflowed = true
		return
	}
	c.inReady[liteTopic] = struct{}{}
	c.ready = append(c.ready, liteTopic)
}

// Unblock is called when a lite topic is no longer blocked for a group. It wakes the group's
// subscribers if messages remain.
func (s *Service) Unblock(k delivery.Key) {
	l, ok := s.store.Shard.Lite().Queue(k.Topic, k.QueueID)
	if !ok {
		return
	}
	if c, ok := s.store.Offsets.Get(offset.Key(k)); ok && c.Offset >= l.End {
		return
	}
	s.wake(name{k.Topic, l.Name}, k.Group)
}

// Client returns the Receiver for a client's session, creating the session if necessary. It returns
// nil if the session limit is reached.
func (s *Service) Client(g Group, group, client string) *Receiver {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessionLocked(g, group, client)
	if c == nil {
		return nil
	}
	c.seen = time.Now().UnixMilli()
	s.rescanIfNewLeaderLocked()
	return &Receiver{c}
}

func (s *Service) sessionLocked(g Group, group, client string) *session {
	k := sessionKey{group, client}
	if g.Wildcard {
		k.client = shared
	}
	c := s.sessions[k]
	if c != nil && c.parent != g.Parent { // the group has been rebound to another parent
		s.endLocked(c)
		c = nil
	}
	if c == nil {
		if len(s.sessions) >= maxSessions {
			return nil
		}
		c = &session{s: s, key: k, parent: g.Parent, topics: map[string]struct{}{}, inReady: map[string]struct{}{}}
		s.sessions[k] = c
		s.any.Store(true)
		if g.Wildcard {
			s.wild[g.Parent] = append(s.wild[g.Parent], c)
			c.rescanLocked()
		}
	}
	return c
}

// rescanIfNewLeaderLocked rescans all sessions once per term as the leader, because their ready
// lists may be incomplete after a change of leader.
func (s *Service) rescanIfNewLeaderLocked() {
	term := s.store.Shard.Term()
	if s.term == term || !s.store.Leads() {
		return
	}
	s.term = term
	for _, c := range s.sessions {
		c.rescanLocked()
	}
}

// rescanLocked marks as ready every subscribed lite topic that has unconsumed messages.
func (c *session) rescanLocked() {
	table := c.s.store.Shard.Lite()
	if c.key.client != shared {
		for n := range c.topics {
			if l, ok := table.Find(c.parent, n); ok && c.s.behind(c.key.group, c.parent, l.ID, l.End) {
				c.markReadyLocked(n)
			}
		}
		return
	}
	c.overflowed = false
	for l, offsets := range table.Snapshot().Newest(c.parent) {
		consumed := int64(0)
		for _, p := range offsets {
			if p.Group == c.key.group {
				consumed = p.Offset
			}
		}
		if consumed < l.End {
			c.markReadyLocked(l.Name)
		}
		if c.overflowed {
			return
		}
	}
}

func (s *Service) behind(group, parent string, id int32, end int64) bool {
	c, ok := s.store.Offsets.Get(offset.Key{Group: group, Topic: parent, QueueID: id})
	return !ok || c.Offset < end
}

// Receiver adapts a session to pop.Ready.
type Receiver struct{ c *session }

// Scope implements pop.Ready.
func (r *Receiver) Scope() string { return r.c.key.client }

// Take implements pop.Ready.
func (r *Receiver) Take() *queue.Queue {
	c, s := r.c, r.c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if c.first == len(c.ready) {
			c.ready, c.first = nil, 0
			if !c.overflowed {
				return nil
			}
			c.rescanLocked()
			if len(c.ready) == 0 {
				return nil
			}
		}
		n := c.ready[c.first]
		c.ready[c.first] = ""
		c.first++
		delete(c.inReady, n)
		if l, ok := s.store.Shard.Lite().Find(c.parent, n); ok && c.subscribesLocked(n) {
			if t := s.store.Index.Lookup(c.parent); t != nil {
				return t.Queue(l.ID)
			}
		}
	}
}

func (c *session) subscribesLocked(liteTopic string) bool {
	_, ok := c.topics[liteTopic]
	return ok || c.key.client == shared
}

// PutBack implements pop.Ready.
func (r *Receiver) PutBack(q *queue.Queue) {
	s := r.c.s
	l, ok := s.store.Shard.Lite().Queue(q.Topic, q.ID)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.c.markReadyLocked(l.Name)
}

// sweep removes the sessions that have been inactive for SessionTimeoutMillis. Live clients resend their
// subscriptions every 30 seconds.
func (s *Service) sweep(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.sessions {
		if now-c.seen > SessionTimeoutMillis {
			s.endLocked(c)
		}
	}
}

// endLocked removes a session and its subscriptions.
func (s *Service) endLocked(c *session) {
	for n := range c.topics {
		s.removeLocked(c, n)
	}
	if c.key.client == shared {
		s.wild[c.parent] = slices.DeleteFunc(s.wild[c.parent], func(o *session) bool { return o == c })
	}
	delete(s.sessions, c.key)
}

func (s *Service) addLocked(c *session, n string) {
	if _, ok := c.topics[n]; ok {
		return
	}
	c.topics[n] = struct{}{}
	of := s.topics[c.parent]
	if of == nil {
		of = map[string][]*session{}
		s.topics[c.parent] = of
	}
	of[n] = append(of[n], c)
	s.count++
}

func (s *Service) removeLocked(c *session, n string) {
	if _, ok := c.topics[n]; !ok {
		return
	}
	delete(c.topics, n)
	of := s.topics[c.parent]
	of[n] = slices.DeleteFunc(of[n], func(o *session) bool { return o == c })
	if len(of[n]) == 0 {
		delete(of, n)
	}
	s.count--
}

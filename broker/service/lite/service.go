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

// Limits.
const (
	// SubscriptionsMax is how many lite topics all clients subscribe to; one with two clients counts twice.
	SubscriptionsMax = 5_000_000
	sessionsMax      = 200_000
	// a wildcard group looks for what else is ready when so many were
	readyMax = 100_000
	// SilentMillis is how long a session is kept of which nothing was heard (liteSubscriptionCheckTimeoutMills)
	SilentMillis = 180_000
	sweepEvery   = 10 * time.Second
	shared       = "*" // the session of a wildcard group
)

// Needs is what this package uses of the service's other areas.
type Needs struct {
	// Tell has a client's pop look again.
	Tell func(group, parent, client string)
	// Reset stores where a group goes on.
	Reset func([]entry.Offset) *core.Error
	// Unread is told of what retention took before a group consumed it.
	Unread func(Unread)
}

// Service is the subscriptions to lite topics of one broker group.
type Service struct {
	store *core.Store
	needs Needs

	mu       sync.Mutex
	sessions map[sessionKey]*session
	topics   map[string]map[string][]*session // that subscribe, by parent and name
	wild     map[string][]*session            // of wildcard groups, by parent
	count    int                              // of subscriptions
	lags     sync.Map                         // group and parent → keptLags
	any      atomic.Bool                      // there was a session once
	term     uint64                           // in which all that was ready was looked for

	taken taken

	stored struct {
		mu   sync.Mutex
		list []name
		kick chan struct{}
	}
}

type sessionKey struct{ group, client string }

type name struct{ parent, name string }

// session is a client's subscriptions, and what is ready of them.
type session struct {
	s      *Service
	key    sessionKey
	parent string
	topics map[string]struct{}
	seen   int64 // ms

	whole bool                // nothing is restored: the client told all of its subscriptions, or left too many
	left  map[string]struct{} // until then: the lite topics that it left

	ready []string // from first on; in the order in which they became ready
	first int
	is    map[string]struct{} // those in ready
	more  bool                // there were too many: all are looked at again when none is left
}

// New gives a service that has heard nothing.
func New(st *core.Store, needs Needs) *Service {
	s := &Service{store: st, needs: needs, sessions: map[sessionKey]*session{},
		topics: map[string]map[string][]*session{}, wild: map[string][]*session{}}
	s.stored.kick, s.taken.kick = make(chan struct{}, 1), make(chan struct{}, 1)
	return s
}

// Start begins to tell clients of messages.
func (s *Service) Start() {
	s.store.Workers.Add(2)
	go s.work()
	go s.countTaken()
}

// Stored says that a lite topic got a message. The log's goroutine calls it.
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

// wake makes a lite topic ready for who subscribes to it, of one group or, with "", of all.
func (s *Service) wake(n name, group string) {
	s.mu.Lock()
	var told []*session
	for _, list := range [][]*session{s.topics[n.parent][n.name], s.wild[n.parent]} {
		for _, c := range list {
			if group == "" || c.key.group == group {
				c.addLocked(n.name)
				told = append(told, c)
			}
		}
	}
	s.mu.Unlock()
	for _, c := range told {
		s.needs.Tell(c.key.group, c.parent, c.key.client)
	}
}

func (c *session) addLocked(liteTopic string) {
	if _, ok := c.is[liteTopic]; ok {
		return
	}
	if len(c.is) >= readyMax && c.key.client == shared {
		c.more = true
		return
	}
	c.is[liteTopic] = struct{}{}
	c.ready = append(c.ready, liteTopic)
}

// Free says that nothing blocks a group's lite topic any more.
func (s *Service) Free(k delivery.Key) {
	l, ok := s.store.Shard.Lite().Queue(k.Topic, k.QueueID)
	if !ok {
		return
	}
	if c, ok := s.store.Offsets.Get(offset.Key(k)); ok && c.Offset >= l.End {
		return
	}
	s.wake(name{k.Topic, l.Name}, k.Group)
}

// Client gives the session of a client that receives; it subscribes to nothing before it says so.
func (s *Service) Client(g Group, group, client string) *Receiver {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessionLocked(g, group, client)
	if c == nil {
		return nil
	}
	c.seen = time.Now().UnixMilli()
	s.leadLocked()
	return &Receiver{c}
}

func (s *Service) sessionLocked(g Group, group, client string) *session {
	k := sessionKey{group, client}
	if g.Wildcard {
		k.client = shared
	}
	c := s.sessions[k]
	if c != nil && c.parent != g.Parent { // the group was bound to another topic
		s.endLocked(c)
		c = nil
	}
	if c == nil {
		if len(s.sessions) >= sessionsMax {
			return nil
		}
		c = &session{s: s, key: k, parent: g.Parent, topics: map[string]struct{}{}, is: map[string]struct{}{}}
		s.sessions[k] = c
		s.any.Store(true)
		if g.Wildcard {
			s.wild[g.Parent] = append(s.wild[g.Parent], c)
			c.lookLocked()
		}
	}
	return c
}

// leadLocked looks for all that is ready when this member has begun to lead: nobody told it before.
func (s *Service) leadLocked() {
	term := s.store.Shard.Term()
	if s.term == term || !s.store.Leads() {
		return
	}
	s.term = term
	for _, c := range s.sessions {
		c.lookLocked()
	}
}

// lookLocked makes all lite topics ready that have something for the group.
func (c *session) lookLocked() {
	table := c.s.store.Shard.Lite()
	if c.key.client != shared {
		for n := range c.topics {
			if l, ok := table.Find(c.parent, n); ok && c.s.behind(c.key.group, c.parent, l.ID, l.End) {
				c.addLocked(n)
			}
		}
		return
	}
	c.more = false
	for l, places := range table.Snapshot().Newest(c.parent) {
		consumed := int64(0)
		for _, p := range places {
			if p.Group == c.key.group {
				consumed = p.Offset
			}
		}
		if consumed < l.End {
			c.addLocked(l.Name)
		}
		if c.more {
			return
		}
	}
}

func (s *Service) behind(group, parent string, id int32, end int64) bool {
	c, ok := s.store.Offsets.Get(offset.Key{Group: group, Topic: parent, QueueID: id})
	return !ok || c.Offset < end
}

// Receiver is a session as a pop asks it.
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
			if !c.more {
				return nil
			}
			c.lookLocked()
			if len(c.ready) == 0 {
				return nil
			}
		}
		n := c.ready[c.first]
		c.ready[c.first] = ""
		c.first++
		delete(c.is, n)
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

// Back implements pop.Ready.
func (r *Receiver) Back(q *queue.Queue) {
	s := r.c.s
	l, ok := s.store.Shard.Lite().Queue(q.Topic, q.ID)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r.c.addLocked(l.Name)
}

// sweep forgets the sessions of clients that are silent: they tell their subscriptions every 30 seconds.
func (s *Service) sweep(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.sessions {
		if now-c.seen > SilentMillis {
			s.endLocked(c)
		}
	}
}

// endLocked forgets a session.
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

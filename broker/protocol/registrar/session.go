package registrar

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// everything is used in place of a topic name to request a full registration.
const everything = ""

// A session keeps one name server up to date. A single goroutine sends all updates, so they arrive
// in order.
type session struct {
	server    NameServer
	registrar *Registrar
	wake      chan struct{}
	known     atomic.Bool // whether the last update succeeded

	mu      sync.Mutex
	changed map[string]bool // topics to send, or everything
	done    chan struct{}   // closed once changed has been sent
}

// enqueue schedules an update of the named topics. The returned channel is closed when the update
// has succeeded or failed.
func (s *session) enqueue(names ...string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed, s.done = map[string]bool{}, make(chan struct{})
	}
	for _, name := range names {
		s.changed[name] = true
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return s.done
}

func (s *session) take() (changed map[string]bool, done chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, done = s.changed, s.done
	s.changed, s.done = nil, nil
	return changed, done
}

func (s *session) run() {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	var last time.Time // time of the last full registration
	for {
		select {
		case now := <-tick.C:
			recent := s.known.Load() && now.Sub(last) < registerInterval
			if recent && (s.registrar.withdrawn.Load() || s.server.Knows(s.registrar.Member())) {
				continue
			}
			s.register()
			last = now
		case <-s.wake:
			changed, done := s.take()
			if done == nil {
				continue
			}
			if changed[everything] || !s.known.Load() {
				s.register()
				last = time.Now()
			} else {
				s.sendChanges(changed)
			}
			close(done)
		case <-s.registrar.stop:
			return
		}
	}
}

// register sends a full registration, or its withdrawal. It logs only the first of consecutive
// failures, and the recovery.
func (s *session) register() {
	before := s.known.Load()
	var err error
	if remote, ok := s.server.(*Remote); ok { // listing and encoding 200,000 topics takes a second, so fail before that
		err = remote.connect()
	}
	switch {
	case err != nil:
	case s.registrar.withdrawn.Load():
		err = s.server.Unregister(s.registrar.Member())
	default:
		err = s.server.Register(s.registrar.Member(), s.registrar.topics.Topics())
	}
	s.known.Store(err == nil)
	switch {
	case err != nil && before:
		s.registrar.log.Warn("cannot register with the name server; will retry", "nameServer", s.server.String(), "err", err)
	case err == nil && !before:
		s.registrar.log.Info("registered", "nameServer", s.server.String())
	}
}

// sendChanges sends the current state of the named topics. A deleted topic is sent with no queues
// and no permissions.
func (s *session) sendChanges(names map[string]bool) {
	topics := make([]catalog.Topic, 0, len(names))
	for name := range names {
		t, ok := s.registrar.topics.Topic(name)
		if !ok {
			t = catalog.Topic{Name: name}
		}
		topics = append(topics, t)
	}
	if err := s.server.Changed(s.registrar.Member(), topics); err != nil {
		s.known.Store(false)
		s.registrar.log.Warn("cannot send topic changes to the name server; the next registration will include them", "nameServer", s.server.String(),
			"err", err)
	}
}

package grpcapi

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// A push consumer keeps one receive open per broker group, but a SimpleConsumer has only one open
// at a time. To keep it from waiting on an empty broker group while another has messages, its
// receive roams between them:
//
//   - It starts at a broker group that has messages, regardless of which one it names. Receipts
//     include the broker group, so acks still reach the right one.
//   - While it waits, the node checks its replicas of the other broker groups. If one has messages,
//     the wait ends as if it had timed out, and the receive starts again. No pop is ever canceled,
//     so no delivery attempt is wasted.
//
// The check polls, because followers are not notified when retries become due or ordered queues are
// unblocked.
const (
	roamInterval = 500 * time.Millisecond
	// roamMargin is the minimum time that a call must have left to be restarted. See pollTime.
	roamMargin = minPoll + time.Second
)

// roams reports whether a receive may be served by any broker group.
func (w *receiveSpec) roams() bool { return !w.renew && w.lite.Parent == "" }

// available reports whether m has a leader and messages for w. For soon, see pop.NotifyRequest.
func (w *receiveSpec) available(m *Member, soon bool) bool {
	_, hasLeader := m.Leader()
	return hasLeader && m.Service.Pop.Consumable(w.req.Group) && m.Service.Pop.Available(
		&pop.NotifyRequest{Group: w.req.Group, Topic: w.req.Topic,
			QueueID: pop.AnyQueue, Order: w.req.Order, Attempt: w.req.Attempt, Soon: soon})
}

// choose returns the broker group to receive from. That is named, the one in the request, unless it has no
// messages for w and another one has. It is always named if w does not roam.
func (w *receiveSpec) choose(members []*Member, named *Member) *Member {
	if len(members) < 2 || !w.roams() || w.available(named, false) {
		return named
	}
	first := rand.N(len(members))
	for i := range members {
		if m := members[(first+i)%len(members)]; m != named && w.available(m, false) {
			return m
		}
	}
	if w.req.Order && !w.available(named, true) { // otherwise a busy key would advance once every roamInterval
		if i := slices.IndexFunc(members, func(m *Member) bool { return w.available(m, true) }); i >= 0 {
			return members[i]
		}
	}
	return named
}

// A roamer is a roaming receive that is waiting on this node.
type roamer struct {
	w        *receiveSpec
	m        *Member
	h        *service.Client
	released bool // its wait was ended early; guarded by roamers.mu
}

// roamers holds the roaming receives that are waiting on this node, by topic and consumer group.
type roamers struct {
	mu sync.Mutex
	by map[topicGroup]map[*roamer]struct{}
}

// addRoamer registers a receive that is about to wait at m with the handle h. It returns nil if w does not roam.
func (s *Server) addRoamer(w *receiveSpec, m *Member, h *service.Client) *roamer {
	if !w.roams() || len(s.o.Members()) < 2 {
		return nil
	}
	r, key, l := &roamer{w: w, m: m, h: h}, topicGroup{w.req.Topic, w.req.Group}, &s.roamers
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by == nil {
		l.by = map[topicGroup]map[*roamer]struct{}{}
	}
	if l.by[key] == nil {
		l.by[key] = map[*roamer]struct{}{}
	}
	l.by[key][r] = struct{}{}
	return r
}

// remove unregisters r, which may be nil, and reports whether its wait was ended early. It must be called before the
// handle is reused.
func (l *roamers) remove(r *roamer) (released bool) {
	if r == nil {
		return false
	}
	key := topicGroup{r.w.req.Topic, r.w.req.Group}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.by[key], r)
	if len(l.by[key]) == 0 {
		delete(l.by, key)
	}
	return r.released
}

// sample returns, for each topic and consumer group, one receive that has enough time left to start again.
func (l *roamers) sample(now time.Time) (list []*roamer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, all := range l.by {
		for r := range all {
			if r.w.deadline.IsZero() || r.w.deadline.Sub(now) >= roamMargin {
				list = append(list, r)
				break
			}
		}
	}
	return list
}

// release ends the wait of r, if it is still waiting.
func (l *roamers) release(r *roamer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, waiting := l.by[topicGroup{r.w.req.Topic, r.w.req.Group}][r]; waiting && r.m.Service.Pop.ReleaseClient(r.h) {
		r.released = true
	}
}

// roam moves waiting receives to the broker groups that have messages, until the server stops.
func (s *Server) roam() {
	t := time.NewTicker(roamInterval)
	defer t.Stop()
	for {
		select {
		case <-s.stop:
			return
		case now := <-t.C:
			for _, r := range s.roamers.sample(now) {
				if r.w.choose(s.o.Members(), r.m) != r.m {
					s.roamers.release(r)
				}
			}
		}
	}
}

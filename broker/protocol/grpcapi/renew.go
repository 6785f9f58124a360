package grpcapi

import (
	"container/heap"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
)

// This file renews the leases of messages that push consumers are processing (auto_renew). A lease
// lasts one minute and is renewed ten seconds before it expires, for up to three hours. A group that retries
// without limit has no such end, because its client would then hold two copies, and could repeat a step after later ones. The client
// keeps its original receipt, which this node maps to the latest handle.
//
// Renewal stops, so that the message is redelivered, if the client unregisters or expires, the
// leader changes, or the receive's response may have been lost (see origin.go). The end of a
// telemetry stream alone does not stop renewal, because proxies close idle streams.
//
// The broker cannot see a break between a proxy and the client. However, most SDKs repeat the attempt ID of a receive that
// timed out, which proves the loss. Some, such as Java since 5.2.2, do so after any failure. Otherwise, and with the Go and
// Rust SDKs, a lost message looks like a long job, and only a finding reports it.
const (
	leaseDuration = time.Minute
	renewAhead    = 10 * time.Second
	maxRenewTime  = 3 * time.Hour
	renewInterval = time.Second
	maxRenewals   = 1_000_000
)

// A renewal is the state of one message whose lease is being renewed.
type renewal struct {
	c        *client
	m        *Member
	origin   origin
	receipt  string
	group    string
	topic    string
	handle   pop.Handle // latest handle
	next     time.Time
	until    time.Time
	index    int           // index in the heap; -1 while being renewed or held
	inFlight chan struct{} // closed when the renewal in flight completes; nil if there is none
	holds    int           // acks and other client requests in flight for the message
	removed  bool
}

// isOverdue reports whether the message has been with its client for too long.
func (r *renewal) isOverdue(now time.Time) bool {
	if !now.After(r.until) {
		return false
	}
	g, _ := r.m.Service.Admin.Group(r.group)
	return !g.RetriesWithoutLimit()
}

// An attemptKey identifies a receive and its repeats.
type attemptKey struct {
	c  *client
	id string
}

// renewals indexes all renewals by original receipt, by client, by receive, and by due time.
type renewals struct {
	mu        sync.Mutex
	byReceipt map[string]*renewal
	byClient  map[*client]map[*renewal]bool
	byAttempt map[attemptKey][]*renewal
	order     renewalHeap
}

func (l *renewals) init() {
	l.byReceipt, l.byClient = map[string]*renewal{}, map[*client]map[*renewal]bool{}
	l.byAttempt = map[attemptKey][]*renewal{}
}

func (l *renewals) add(c *client, m *Member, o origin, group, topic, receipt string, h pop.Handle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.byReceipt) >= maxRenewals || c.gone.Load() {
		return // the message keeps its initial one-minute lease
	}
	r := &renewal{c: c, m: m, origin: o, receipt: receipt, group: group, topic: topic, handle: h,
		until: time.Now().Add(maxRenewTime), next: dueOf(&h)}
	l.byReceipt[receipt] = r
	if l.byClient[c] == nil {
		l.byClient[c] = map[*renewal]bool{}
	}
	l.byClient[c][r] = true
	if k := (attemptKey{c, o.attempt}); k.id != "" {
		l.byAttempt[k] = append(l.byAttempt[k], r)
	}
	heap.Push(&l.order, r)
}

func dueOf(h *pop.Handle) time.Time {
	return time.UnixMilli(h.PopMillis + h.InvisibleMillis).Add(-renewAhead)
}

// any reports whether this node is renewing any lease.
func (l *renewals) any() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byReceipt) > 0
}

// tryHold is like hold, but does not wait. If ok is false, a renewal is in flight and nothing was paused. Otherwise r
// is nil if this node does not renew the message's lease. If r is not nil, h is the latest handle, and the caller must
// pass r to l.release.
func (l *renewals) tryHold(receipt []byte, group, topic string) (r *renewal, h pop.Handle, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r = l.byReceipt[string(receipt)]
	if r == nil || r.group != group || r.topic != topic {
		return nil, h, true
	}
	if r.inFlight != nil {
		return nil, h, false
	}
	r.holds++
	l.unscheduleLocked(r)
	return r, r.handle, true
}

// hold pauses the renewal of a message's lease, so that the client's ack or other request can use
// the latest handle, which it returns. It first waits for any renewal in flight. The caller must
// call release, with true if its request succeeded and renewal should end. hold returns false if
// this node does not renew the lease, or if ctx is done.
func (l *renewals) hold(ctx context.Context, receipt, group, topic string) (h pop.Handle,
	release func(settled bool), ok bool) {
	for {
		r, h, free := l.tryHold([]byte(receipt), group, topic)
		if free && r == nil {
			return h, nil, false
		}
		if free {
			return h, func(settled bool) { l.release(r, settled) }, true
		}
		l.mu.Lock()
		changes := closedChan
		if r := l.byReceipt[receipt]; r != nil && r.inFlight != nil {
			changes = r.inFlight
		}
		l.mu.Unlock()
		select {
		case <-changes:
		case <-ctx.Done():
			return h, nil, false
		}
	}
}

// closedChan is a channel that is always closed.
var closedChan = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (l *renewals) release(r *renewal, settled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.holds--
	switch {
	case r.removed:
	case settled:
		l.removeLocked(r)
	case r.holds == 0:
		heap.Push(&l.order, r)
	}
}

func (l *renewals) unscheduleLocked(r *renewal) {
	if r.index >= 0 {
		heap.Remove(&l.order, r.index)
	}
}

func (l *renewals) removeLocked(r *renewal) {
	l.unscheduleLocked(r)
	r.removed = true
	delete(l.byReceipt, r.receipt)
	delete(l.byClient[r.c], r)
	if len(l.byClient[r.c]) == 0 {
		delete(l.byClient, r.c)
	}
	k := attemptKey{r.c, r.origin.attempt}
	if rest := slices.DeleteFunc(l.byAttempt[k], func(o *renewal) bool { return o == r }); len(rest) > 0 {
		l.byAttempt[k] = rest
	} else {
		delete(l.byAttempt, k)
	}
}

// startAttempt stops renewing the leases of an earlier receive with the same attempt ID, whose response the client never got.
func (l *renewals) startAttempt(c *client, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range slices.Clone(l.byAttempt[attemptKey{c, id}]) {
		l.removeLocked(r)
	}
}

// forget stops renewing the leases of messages that did not reach their client.
func (l *renewals) forget(receipts []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, receipt := range receipts {
		if r := l.byReceipt[receipt]; r != nil {
			l.removeLocked(r)
		}
	}
}

// drop stops renewing the leases of a client that is gone.
func (l *renewals) drop(c *client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.byClient[c] {
		l.removeLocked(r)
	}
}

// due removes from the heap and returns the renewals that are due, and marks them as in flight. It
// discards those that should no longer be renewed.
func (l *renewals) due(now time.Time) (list []*renewal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.order) > 0 && !l.order[0].next.After(now) {
		r := heap.Pop(&l.order).(*renewal)
		if r.isOverdue(now) || !r.m.Service.Leads() || r.origin.mayBeLost(r.c) {
			l.removeLocked(r)
			continue
		}
		r.inFlight = make(chan struct{})
		list = append(list, r)
	}
	return list
}

// renewed handles the result of a renewal. After an error it schedules a retry, unless the lease or
// the leadership has been lost.
func (l *renewals) renewed(r *renewal, to pop.Changed, err *service.Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(r.inFlight)
	r.inFlight = nil
	switch {
	case r.removed:
		return
	case err == nil:
		r.handle = changedHandle(r.handle, to)
		r.next = dueOf(&r.handle)
	case err.NotLeader() || err.Code == service.CodeNoMessage || err.Code == service.CodeMessageIllegal ||
		expired(&r.handle, time.Now()):
		l.removeLocked(r)
		return
	default:
		r.next = time.Now().Add(renewInterval)
	}
	heap.Push(&l.order, r)
}

// renew periodically renews the leases that are due, until the server stops.
func (s *Server) renew() {
	t := time.NewTicker(renewInterval)
	defer t.Stop()
	for {
		select {
		case <-s.stop:
			return
		case now := <-t.C:
			for _, r := range s.renewals.due(now) {
				s.renewOne(r)
			}
		}
	}
}

func (s *Server) renewOne(r *renewal) {
	realTopic, err := pop.RealTopic(r.topic, r.group, r.handle.Type)
	if err != nil {
		s.renewals.renewed(r, pop.Changed{}, err)
		return
	}
	h := r.c.acquire(r.m)
	req := &pop.ChangeRequest{InvisibleMillis: leaseDuration.Milliseconds(), FailureReason: message.DeadTimeout,
		AckRequest: pop.AckRequest{
			Client: h, Group: r.group, Topic: realTopic, QueueID: r.handle.QueueID, Offset: r.handle.Offset,
			Read: &r.handle,
		}}
	r.m.Service.Pop.ChangeInvisible(req, func(to pop.Changed, err *service.Error) {
		s.renewals.renewed(r, to, err)
		r.c.release(r.m, h)
	})
}

type renewalHeap []*renewal

func (h renewalHeap) Len() int           { return len(h) }
func (h renewalHeap) Less(i, j int) bool { return h[i].next.Before(h[j].next) }
func (h renewalHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}
func (h *renewalHeap) Push(x any) {
	r := x.(*renewal)
	r.index = len(*h)
	*h = append(*h, r)
}
func (h *renewalHeap) Pop() any {
	old := *h
	r := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	r.index = -1
	return r
}

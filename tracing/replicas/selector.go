package replicas

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// slowFor is how long a replica that works must be slow, without a break, before queries move to the other. On a
	// machine that is short of CPU, each replica is the slower one at times.
	slowFor = 20 * time.Second
	// switchPause is how long queries without a trail.Pin fail after a switch. A result needs several queries, and
	// must not combine the rows of one replica with the gaps of the other.
	switchPause = time.Second
)

// selector directs queries to one replica.
type selector struct {
	current atomic.Pointer[selection]
	state   atomic.Pointer[func(*replica) inspect.TrailReplica] // nil outside a cluster

	slowSince time.Time // zero unless the selected replica is slow; used only by shouldSwitch
}

// selection is the replica that serves new queries.
type selection struct {
	replica *replica
	since   time.Time // zero before the first switch

	// shipped and notRecorded are added to the replica's RowsShipped and RowsNotRecorded, so that those counters do
	// not jump at a switch. A jump in RowsNotRecorded would raise an alert.
	shipped, notRecorded int64
}

func (s *selection) status() trail.Status {
	st := s.replica.status()
	st.RowsShipped = uint64(max(0, int64(st.RowsShipped)+s.shipped))
	st.RowsNotRecorded = uint64(max(0, int64(st.RowsNotRecorded)+s.notRecorded))
	return st
}

func (t *Set) selected() *replica { return t.selector.current.Load().replica }

// route implements clickhouse.Route.
func (t *Set) route(ctx context.Context) (*clickhouse.Store, error) {
	current := t.selector.current.Load()
	r, pinned := trail.Pinned(ctx, current.replica)
	if !pinned && time.Since(current.since) < switchPause {
		return r.queries, clickhouse.ErrSwitching
	}
	return r.queries, nil
}

// switchReplica selects the other replica. Results that are in progress finish on the replica to which they are pinned.
func (t *Set) switchReplica() {
	s, to := &t.selector, t.peer(t.selected())
	before, after := s.current.Load().status(), to.status()
	s.current.Store(&selection{replica: to, since: time.Now(),
		shipped:     int64(before.RowsShipped) - int64(after.RowsShipped),
		notRecorded: int64(before.RowsNotRecorded) - int64(after.RowsNotRecorded)})
}

// shouldSwitch reports whether queries should move now. They leave a replica at once if it is down or being refilled, but
// only after slowFor if it is merely slow. late reports that from counts as down only because its node, which is still
// connected, has not reported recently.
func (s *selector) shouldSwitch(to, from inspect.TrailReplica, late bool, now time.Time) bool {
	slow := late || from.Up && from.Refilling == to.Refilling
	switch {
	case !better(to, from):
		s.slowSince = time.Time{}
		return false
	case slow && s.slowSince.IsZero():
		s.slowSince = now
		return false
	case slow && now.Sub(s.slowSince) < slowFor:
		return false
	}
	s.slowSince = time.Time{}
	return true
}

// better reports whether one replica would serve queries better than another. It prefers a replica that is up, then one
// that is not being refilled, and then one that is ahead by more than behindBy.
func better(to, from inspect.TrailReplica) bool {
	switch {
	case !to.Up || !from.Up:
		return to.Up
	case to.Refilling != from.Refilling:
		return from.Refilling
	}
	return reach(to) > reach(from)+behindBy.Microseconds()
}

// reach returns the time up to which a query on a replica sees every row.
func reach(s inspect.TrailReplica) int64 { return max(s.ToMicros, s.HeldMicros) }

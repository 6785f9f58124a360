package call

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits on what runs at the same time on one node.
const (
	MaxRequests     = 256
	MaxQueries      = 16 // trail queries; fewer already saturate a two-core store
	MaxHeavyQueries = 2  // queries that hold many messages in memory
	MaxLongJobs     = 1  // heavy queries that have outlasted their usual time limit, in addition to those
	MaxBodySearches = 2
	MaxSubscribers  = 64 // live streams
	MaxWaits        = 64 // requests that wait for the outcome of a key
)

// slots is a semaphore in which each team has a share.
type slots struct {
	what    string
	limit   int
	waiting atomic.Int32 // callers that are blocked in await

	mu    sync.Mutex
	Used  int
	Held  map[string]int // by the result of ShareOf
	freed chan struct{}  // closed and replaced when a slot is released
}

func NewSlots(what string, limit int) *slots {
	return &slots{what: what, limit: limit, Held: map[string]int{}, freed: make(chan struct{})}
}

// Take takes a slot for a user, which may be nil. If none is free, it returns an error and a channel that is closed
// when another attempt is worthwhile.
func (s *slots) Take(user *sources.User) (release func(), retry <-chan struct{}, err error) {
	share := teams.ShareOf(user)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Used >= s.limit || share != "" && !registry.HasShare(s.Held[share], s.Used, s.limit) {
		detail := "the limit of " + Itoa(s.limit) + " has been reached"
		if s.Used < s.limit {
			detail = fmt.Sprintf("team %q has %d, which is its present share of the limit of %d", share, s.Held[share], s.limit)
		}
		return nil, s.freed, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "too many " + s.what, Detail: detail,
			Next: "try again in a moment"}
	}
	s.Used++
	s.Held[share]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Used--
		s.Held[share]--
		if s.Held[share] == 0 {
			delete(s.Held, share)
		}
		close(s.freed)
		s.freed = make(chan struct{})
	}, nil, nil
}

// await takes a slot for a user, blocking until one is free or ctx is done.
func (s *slots) await(ctx context.Context, user *sources.User) (release func(), err error) {
	for err == nil {
		release, retry, full := s.Take(user)
		if full == nil {
			return release, nil
		}
		s.waiting.Add(1)
		select {
		case <-retry:
		case <-ctx.Done():
			err = ctx.Err()
		}
		s.waiting.Add(-1)
	}
	return nil, err
}

// Hold takes a slot until the call ends, or fails immediately if none is free.
func (c *Call) Hold(s *slots) error {
	release, _, err := s.Take(c.User)
	if err == nil {
		c.atEnd(release)
	}
	return err
}

// Acquire holds a slot for trail queries. The returned context ends with the request, after the timeout, or when the
// server closes.
func (c *Call) Acquire(timeout time.Duration) (context.Context, error) {
	if err := c.Hold(c.Queries); err != nil {
		return nil, err
	}
	c.AllowWriting(timeout)
	return c.withTimeout(timeout), nil
}

// Round runs one of the queries of a request that polls. It waits for a slot, and holds it only for the query.
func (c *Call) Round(query func(context.Context)) error {
	defer c.endAfter(len(c.cleanup))
	c.AllowWriting(api.RequestTimeout)
	ctx := trail.Pin(c.withTimeout(api.RequestTimeout)) // each round sees the newest rows
	release, err := c.Queries.await(ctx, c.User)
	if err != nil {
		return err
	}
	defer release()
	query(ctx)
	return nil
}

// Pause waits between two rounds. It fails if the client has left, or the server closes.
func (c *Call) Pause(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-c.Ctx.Done():
		return c.Ctx.Err()
	case <-c.Tasks.Ctx.Done():
		return c.Tasks.Ctx.Err()
	}
}

func (c *Call) withTimeout(timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	stop := context.AfterFunc(c.Tasks.Ctx, cancel)
	c.atEnd(func() { stop(); cancel() })
	return ctx
}

// AcquireHeavy is like Acquire, but also waits for one of the few slots for memory-intensive queries. The wait counts
// toward the timeout.
func (c *Call) AcquireHeavy(timeout time.Duration) (context.Context, error) {
	ctx, err := c.Acquire(timeout)
	if err != nil {
		return nil, err
	}
	release, err := c.HeavyQueries.await(ctx, c.User)
	if err != nil {
		return nil, err
	}
	c.atEnd(release)
	return c.withinMemory(ctx), nil
}

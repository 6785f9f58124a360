package server

import (
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"
)

const (
	maxQueries      = 16 // concurrent trail queries; fewer already saturate a two-core store
	maxHeavyQueries = 2  // concurrent queries that hold many messages in memory
)

// querySlots limits the number of requests that query the trail at the same time.
type querySlots struct {
	serverCtx  context.Context // canceled when the server closes
	all, heavy chan struct{}   // semaphores
}

func newQuerySlots(serverCtx context.Context) *querySlots {
	return &querySlots{serverCtx, make(chan struct{}, maxQueries), make(chan struct{}, maxHeavyQueries)}
}

// acquire takes a slot, or fails immediately if none is free. The returned context ends with the request, after the
// timeout, or when the server closes. The caller must call done to release the slot.
func (s *querySlots) acquire(c echo.Context, timeout time.Duration) (ctx context.Context, done func(), err error) {
	select {
	case s.all <- struct{}{}:
	default:
		return nil, nil, &problem{Status: http.StatusServiceUnavailable, Title: "too many concurrent trail queries",
			Detail: "the limit of " + itoa(maxQueries) + " has been reached", Next: "try again in a moment"}
	}
	ctx, cancel := context.WithTimeout(c.Request().Context(), timeout)
	stop := context.AfterFunc(s.serverCtx, cancel)
	return ctx, func() { stop(); cancel(); <-s.all }, nil
}

// acquireHeavy is like acquire, but also waits for one of the few slots for memory-intensive queries. The wait counts
// toward the timeout.
func (s *querySlots) acquireHeavy(c echo.Context, timeout time.Duration) (ctx context.Context, done func(), err error) {
	ctx, release, err := s.acquire(c, timeout)
	if err != nil {
		return nil, nil, err
	}
	select {
	case s.heavy <- struct{}{}:
		return ctx, func() { <-s.heavy; release() }, nil
	case <-ctx.Done():
		release()
		return nil, nil, ctx.Err()
	}
}

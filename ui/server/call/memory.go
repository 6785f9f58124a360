package call

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	memoryTick = 100 * time.Millisecond
	// heapAllowance is how far a full heap may grow during a heavy query. It lets small queries run on a node whose heap is
	// full of something else.
	heapAllowance = 32 << 20
)

// withinMemory returns a context that ends if the heap fills up, so that a query cannot take the memory that sends need.
func (c *Call) withinMemory(ctx context.Context) context.Context {
	if c.Heap == nil {
		return ctx
	}
	ctx, cancel := context.WithCancel(ctx)
	lowest := c.Heap.Used() // may still include an earlier query, until the next collection
	stop := every(memoryTick, func() {
		if lowest = min(lowest, c.Heap.Used()); c.Heap.Full() && c.Heap.Used() > lowest+heapAllowance {
			c.outOfMemory.Store(true)
			cancel()
		}
	})
	c.atEnd(func() { stop(); cancel() })
	return ctx
}

// ExplainStop returns err, unless the call's query was stopped for lack of memory. It then returns that cause, also for a
// GET request whose handler made a partial result.
func (c *Call) ExplainStop(err error) error {
	if !c.outOfMemory.Load() || err == nil && c.Request.Method != http.MethodGet {
		return err
	}
	return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the query needs more memory than the node has",
		Detail: fmt.Sprintf("the heap exceeded its limit of %d MiB", c.Heap.Limit()>>20),
		Next:   "choose a shorter period, or raise memoryBytes", Cause: err}
}

package call

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// A job is a request that may outlast its operation's usual time limit. It lives only as long as its request, so no node
// stores it, and closing the request cancels it.
//
// A job starts in a heavy-query slot. Once it exceeds the usual limit, it moves to a long-job slot. If none is free, it
// keeps its heavy slot until another request is waiting for one. It then yields: it stops, waits for a long-job slot,
// and starts over. A job therefore never blocks a heavy slot for longer than any other request can.
type job struct {
	active   bool            // false if the request has the usual limit
	isExport bool            // whether the response is a file
	repeated bool            // whether it has yielded, and now holds a slot for long jobs
	attempt  context.Context // the last result of AcquireJob; nil before that

	progress atomic.Pointer[api.JobProgress] // nil until the request has been validated
}

// JobTimeout limits a job, including its waits for slots.
const JobTimeout = time.Hour

// attemptTimeout is longer, so that the job's own limit is always the one that is reported.
const attemptTimeout = JobTimeout + time.Second

// jobTick is the interval at which a job reports its progress, and checks whether it must leave its slot.
const jobTick = time.Second

// statusCanceled is the status that proxies log for a request that its client closed.
const statusCanceled = 499

// ErrYielded is the cancellation cause of a job's context when another request needs the job's slot.
var ErrYielded = errors.New("another long job is running, and other requests are waiting")

// IsJob reports whether the request has JobTimeout instead of its usual time limit.
func (c *Call) IsJob() bool { return c.job.active }

// Progress records how much of the request's work is done. Any goroutine may call it.
func (c *Call) Progress(done, total int64) {
	c.job.progress.Store(&api.JobProgress{Done: done, Total: total})
}

// AcquireJob is like AcquireHeavy, for an operation that can run as a job. usual is the time limit when it does not.
// The handler must have validated the request, and must not use the audit record afterward, because the response may
// start at any time.
func (c *Call) AcquireJob(usual time.Duration) (context.Context, error) {
	j := &c.job
	if !j.active {
		ctx, err := c.AcquireHeavy(usual)
		j.attempt = ctx
		return ctx, err
	}
	if j.repeated {
		ctx, err := c.Acquire(attemptTimeout)
		if err != nil {
			return nil, err
		}
		return c.withinMemory(ctx), nil
	}
	// The wait can be long, so take the heavy slot first, without holding a query slot that every search needs.
	waiting, stopWaiting := context.WithCancel(c.Ctx)
	defer stopWaiting()
	defer context.AfterFunc(c.Tasks.Ctx, stopWaiting)()
	c.AllowWriting(JobTimeout)
	release, err := c.awaitSlot(waiting, c.HeavyQueries)
	if err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(attemptTimeout)
	if err != nil {
		release()
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	began, moved := time.Now(), false
	stop := every(jobTick, func() {
		if moved || time.Since(began) < usual {
			return
		}
		if releaseLong, _, err := c.LongJobs.Take(c.User); err == nil {
			release()
			release, moved = releaseLong, true
		} else if c.HeavyQueries.waiting.Load() > 0 {
			cancel(ErrYielded)
		}
	})
	c.atEnd(func() { stop(); cancel(nil); release() })
	j.attempt = ctx
	return c.withinMemory(ctx), nil
}

// awaitSlot takes a slot, and reports the wait as the job's progress.
func (c *Call) awaitSlot(ctx context.Context, s *slots) (release func(), err error) {
	c.job.progress.Store(&api.JobProgress{Waiting: true})
	defer c.Progress(0, 0)
	return s.await(ctx, c.User)
}

// RunExportJob runs a handler that writes a file as a job. A file cannot carry progress reports, and an export that
// yields after it has started writing cannot be restarted.
func (c *Call) RunExportJob(work func() error) error {
	c.job.isExport = true
	c.atEnd(func() { c.AllowWriting(0) })
	return c.runJob(work)
}

// runJob calls work, and calls it again if it had to yield.
func (c *Call) runJob(work func() error) error {
	j := &c.job
	j.active, c.Ctx = true, c.withTimeout(JobTimeout)
	fileStarted := func() bool { return j.isExport && c.Echo.Response().Committed }
	before := len(c.cleanup)
	err := work()
	if j.attempt != nil && errors.Is(context.Cause(j.attempt), ErrYielded) && !fileStarted() {
		c.endAfter(before)
		var release func()
		if release, err = c.awaitSlot(c.Ctx, c.LongJobs); err == nil {
			c.atEnd(release)
			j.repeated = true
			err = work()
		}
	}
	// An interrupted handler may return a partial result. The job returns it only if the cause was the time limit.
	switch cause := context.Cause(c.Ctx); {
	case fileStarted():
		return err
	case c.Tasks.Ctx.Err() != nil:
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the job was interrupted", Detail: "the node is stopping",
			Next: "try again, or use another node"}
	case errors.Is(cause, sources.ErrSignedOut):
		return &problem.Problem{Status: http.StatusUnauthorized, Title: "the job was interrupted", Detail: cause.Error(), Next: "sign in again"}
	case errors.Is(cause, context.Canceled):
		return &problem.Problem{Status: statusCanceled, Title: "the job was canceled", Detail: "the client closed the request", Next: "try again"}
	case cause != nil && err != nil:
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the job timed out",
			Detail: fmt.Sprintf("the limit is %v", JobTimeout), Next: "choose a shorter period", Cause: err}
	}
	return err
}

// every calls f from a new goroutine at an interval. stop waits for that goroutine, and may be called repeatedly.
func every(interval time.Duration, f func()) (stop func()) {
	quit := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				f()
			case <-quit:
				return
			}
		}
	})
	return sync.OnceFunc(func() { close(quit); running.Wait() })
}

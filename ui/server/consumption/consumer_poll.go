package consumption

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// pollConsumers starts a background poll of the consumers whose cached results are missing or old. It does nothing if
// the console is read-only.
func pollConsumers(c *call.Call, g *inspect.Group) {
	if c.Operator == nil || c.ReadOnlyReason() != "" {
		return
	}
	members := c.Polled.StartPoll(g)
	if len(members) == 0 {
		return
	}
	c.Tasks.Start(func(ctx context.Context) {
		defer c.Polled.FinishPoll(g.Name)
		forEachConsumer(members, cached.PollConcurrency, func(m *inspect.Member) {
			if ctx.Err() == nil {
				c.Polled.Put(g.Name, m.ClientID, queryConsumer(c, g.Name, m, false))
			}
		})
	})
}

// forEachConsumer calls f for each consumer with bounded concurrency, and waits for all calls.
func forEachConsumer(members []*inspect.Member, concurrency int, f func(*inspect.Member)) {
	slots := make(chan struct{}, concurrency)
	var all sync.WaitGroup
	for _, m := range members {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			f(m)
		})
	}
	all.Wait()
}

// queryConsumer requests one consumer's runtime state.
func queryConsumer(c *call.Call, group string, m *inspect.Member, stacks bool) groups.SelfReport {
	out := groups.SelfReport{AtMillis: time.Now().UnixMilli()}
	response, err := c.Operator.RunningInfo(&api.AskRunning{Group: group, Client: m.ClientID, Stacks: stacks})
	if err == nil && len(response) == 0 {
		out.Failed = "its response is empty"
		return out
	}
	var r api.Running
	if err == nil {
		r, err = ParseRunningInfo(response)
	}
	if err != nil {
		out.Failed = problem.Clip(err.Error())
		return out
	}
	for i := range r.Queues {
		q := &r.Queues[i]
		out.Pulls = append(out.Pulls, groups.Pull{AtMillis: q.LastPull,
			Queue: trail.QueueRef{Broker: q.Broker, Topic: q.Topic, QueueID: q.QueueID}})
	}
	if stacks {
		out.SetStacks(r.Stacks, group)
	}
	if cached.ReportsTimes(m) {
		addProcessingTimes(&out, &r)
	}
	return out
}

// addProcessingTimes copies the thread count and the mean processing time per message from a Java client's state to
// out. The time stays unset if the client consumes in batches.
func addProcessingTimes(out *groups.SelfReport, r *api.Running) {
	out.Threads, _ = strconv.Atoi(r.Properties["PROP_THREADPOOL_CORE_SIZE"])
	if batch, err := strconv.Atoi(r.Properties["consumeMessageBatchMaxSize"]); err == nil && batch > 1 {
		return // the reported time is per batch, not per message
	}
	sum, messages := 0.0, 0.0
	for i := range r.Topics {
		t := &r.Topics[i]
		n := t.OKTPS + t.FailedTPS
		sum, messages = sum+t.ConsumeRT*n, messages+n
	}
	if messages > 0 {
		out.ConsumeMicros = int64(sum / messages * 1000)
	}
}

package node

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

const (
	askInterval     = time.Second
	asksPerInterval = 4
	// stacksEvery limits the thread dumps of one consumer, because each pauses its process briefly.
	stacksEvery = 5 * time.Minute
)

// askConsumers asks the consumers that findings are about for their reports, until ctx is canceled. The reports enter
// this node's ledger, through which every node sees them.
func (n *node) askConsumers(ctx context.Context) {
	defer n.recoverDiagnosis()
	type asked struct {
		next, stacks time.Time // when it may next be asked, and when it was last asked for its stacks
		busy         atomic.Bool
	}
	history := map[findings.Question]*asked{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(askInterval):
		}
		now := time.Now()
		maps.DeleteFunc(history, func(_ findings.Question, a *asked) bool { return now.Sub(a.next) > stacksEvery })
		var due []findings.Question
		for _, q := range n.diagnosis.report.Load().Ask {
			if !slices.ContainsFunc(n.groups.All(), func(b *groups.Replica) bool { return b.Name == q.Broker && b.Svc.Leads() }) {
				continue
			}
			if history[q] == nil {
				history[q] = &asked{next: now}
			}
			if !history[q].next.After(now) && !history[q].busy.Load() {
				due = append(due, q)
			}
		}
		slices.SortStableFunc(due, func(a, b findings.Question) int { return history[a].next.Compare(history[b].next) })
		for _, q := range due[:min(len(due), asksPerInterval)] {
			a := history[q]
			stacks := now.Sub(a.stacks) >= stacksEvery
			a.next = now.Add(findings.AskEvery)
			if stacks {
				a.stacks = now
			}
			a.busy.Store(true)
			go func() { // it ends with the request's timeout, and a frozen consumer must not hold up the others
				defer a.busy.Store(false)
				defer n.recoverDiagnosis()
				n.askConsumer(q, stacks)
			}()
		}
	}
}

func (n *node) askConsumer(q findings.Question, stacks bool) {
	response, err := n.consoleOperator().RunningInfo(&api.AskRunning{Group: q.Group, Client: q.Consumer, Stacks: stacks})
	var running api.Running
	if err == nil {
		running, err = server.ParseRunningInfo(response)
	}
	if err != nil {
		n.log.Debug("a consumer did not report its state", "group", q.Group, "client", q.Consumer, "err", err)
		return
	}
	report := ledger.Report{Group: q.Group, Consumer: q.Consumer, AtMicros: time.Now().UnixMicro()}
	for _, one := range running.Queues {
		if !one.Dropped {
			report.Queues = append(report.Queues, ledger.Buffered{Messages: one.Cached, First: one.CachedMin, Removed: one.LastConsume,
				QueueRef: trail.QueueRef{Broker: one.Broker, Topic: one.Topic, QueueID: one.QueueID}})
		}
	}
	var millis, calls float64
	for _, t := range running.Topics {
		millis, calls = millis+t.ConsumeRT*(t.OKTPS+t.FailedTPS), calls+t.OKTPS+t.FailedTPS
		report.FailedPerSecond += t.FailedTPS
	}
	if calls > 0 {
		report.HandlerMicros = int64(millis / calls * 1000)
	}
	if stacks {
		report.Frame, _, report.Threads = ledger.HandlerFrame(running.Stacks, q.Group)
	}
	n.diagnosis.inbox.addReport(report)
}

package live

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

const (
	askInterval     = time.Second
	asksPerInterval = 4
	// stacksEvery limits the thread dumps of one consumer, because each pauses its process briefly.
	stacksEvery = 5 * time.Minute
)

// askConsumers asks the consumers that findings are about for their reports, until ctx is canceled. The reports enter
// this node's ledger, through which every node sees them.
func (d *Diagnosis) askConsumers(ctx context.Context, analysis *Analysis) {
	defer recoverDiagnosis(d.Groups.Log)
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
		for _, q := range d.Report.Load().Ask {
			if !slices.ContainsFunc(d.Groups.All(), func(b *groups.Replica) bool { return b.Name == q.Broker && b.Svc.Leads() }) {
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
				defer recoverDiagnosis(d.Groups.Log)
				report, err := analysis.Ask(q, stacks)
				if err != nil {
					d.Groups.Log.Debug("a consumer did not report its state", "group", q.Group, "client", q.Consumer, "err", err)
					return
				}
				d.Inbox.addReport(report)
			}()
		}
	}
}

package node

import (
	"context"
	"errors"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// firstWatch allows time for the keys that show a flow to be reliable.
	firstWatch    = time.Minute
	watchInterval = 20 * time.Second
	adoptInterval = 5 * time.Second
	adoptDelay    = 200 * time.Millisecond // after a tick, so that the leader has published its result
	watchTimeout  = time.Minute
	// After a slow look, the pause is this many times as long, up to maxWatchPause. That bounds the share of the CPU. Looks are slow
	// after a start for other reasons, so the pause is also at most a quarter of the time since.
	watchCost       = 100
	faultyWatchCost = 20
	maxWatchPause   = 5 * time.Minute
)

// startWatchingFlows looks for the steps that have stopped following. The leader of the meta group does that for all consoles, even if
// it has none itself. A console looks for itself only if it cannot get the leader's result.
func (n *node) startWatchingFlows(ctx context.Context) {
	if n.trail == nil || !n.conf.Is(config.RoleBroker) {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer n.recoverDiagnosis()
		var w flows.Watcher
		for started, next := time.Now(), time.Now().Add(firstWatch); ; {
			// A new result waits for the next tick, at which the other nodes copy it. All consoles thus change together.
			n.publishFlows(w)
			select {
			case <-ctx.Done():
				return
			case <-time.After(adoptDelay):
			}
			if ofLeader, ok := n.leadersFlows(ctx); ok {
				w = ofLeader
				n.publishFlows(w)
			} else if began := time.Now(); began.After(next) && n.areFlowsWanted() {
				n.watchFlows(ctx, &w)
				cost := time.Duration(watchCost)
				if w.HasFaults() { // someone is probably watching the counts
					cost = faultyWatchCost
				}
				next = time.Now().Add(max(watchInterval, min(cost*time.Since(began), time.Since(started)/4, maxWatchPause)))
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(ticker.Next(adoptInterval)):
			}
		}
	}()
	n.stops.Add(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done(): // a request to another node is still waiting for its response
		}
		return nil
	})
}

// serveFlows returns the result of this node's watcher to another node.
func (d *diagnosis) serveFlows(context.Context, *groups.Replica, groups.Args) (*flows.Watcher, *service.Error) {
	d.flowsReadAt.Store(time.Now().UnixNano())
	return d.flows.Load(), nil
}

// areFlowsWanted reports whether any console shows this node's result.
func (n *node) areFlowsWanted() bool {
	return n.conf.Is(config.RoleConsole) || time.Since(time.Unix(0, n.diagnosis.flowsReadAt.Load())) < watchInterval
}

func (n *node) publishFlows(w flows.Watcher) {
	n.diagnosis.ofFlows.Store(new(w.Findings()))
	n.diagnosis.flows.Store(&w)
}

func (n *node) watchedFlows() *flows.Watcher { return n.diagnosis.flows.Load() }

// leadersFlows returns the watcher of the meta group's leader, if that is another node.
func (n *node) leadersFlows(ctx context.Context) (flows.Watcher, bool) {
	meta := n.groups.Meta()
	// An earlier release would record the read as a rejected request.
	if leader := n.groups.Leader(meta); leader != n.conf.Replication.ID && n.conf.Is(config.RoleConsole) && n.trailReports.HoldsLong(leader) {
		if w, err := n.diagnosis.readFlows.OnNode(ctx, &n.groups, meta, leader, groups.Args{}); err == nil && w != nil {
			return *w, true
		}
	}
	return flows.Watcher{}, false
}

func (n *node) watchFlows(ctx context.Context, w *flows.Watcher) {
	// An idle node leaves its trail alone. A node without a console or alerts has no traffic report, so it always checks.
	if r := n.diagnosis.report.Load(); !w.HasFaults() && r != nil && !r.HasTraffic() {
		return
	}
	ctx, cancel := context.WithTimeout(trail.Pin(ctx), watchTimeout)
	defer cancel()
	reader, b := n.trail.Read(trail.Everything), n.view.Fresh()
	err := w.Watch(ctx, reader, flows.JudgeBy(reader, b, b.StoredBetween, n.groups.Omitted), time.Now())
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		n.log.Warn("checking the flows timed out, so a step that has stopped may not be reported", "timeout", watchTimeout)
	} else if err != nil { // a failing trail is reported elsewhere
		n.log.Debug("cannot check the flows", "err", err)
	}
}

// consoleFindings returns the console's findings. Those of flows and missing topics are not among the alerts' findings.
func (n *node) consoleFindings() *findings.Report {
	r := n.diagnosis.report.Load().With(n.missingTopicFindings()).With(n.reported.Findings())
	if found := n.diagnosis.ofFlows.Load(); found != nil {
		return r.With(*found)
	}
	return r
}

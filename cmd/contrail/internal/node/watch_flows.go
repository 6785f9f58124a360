package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// firstWatch allows time for the keys that show a flow to be reliable.
	firstWatch    = time.Minute
	watchInterval = 20 * time.Second
	watchTimeout  = time.Minute
	// After a slow look, the pause is this many times as long, up to maxWatchPause. That bounds the share of the CPU. Looks are slow
	// after a start for other reasons, so the pause is also at most a quarter of the time since.
	watchCost     = 100
	maxWatchPause = 5 * time.Minute
)

// startWatchingFlows looks for the steps that have stopped following. Each console does that for itself, because nothing is notified.
func (n *node) startWatchingFlows(ctx context.Context) {
	if n.trail == nil || !n.conf.Is(config.RoleConsole) {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer n.recoverDiagnosis()
		var w flows.Watcher
		for started, pause := time.Now(), firstWatch; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			began := time.Now()
			n.watchFlows(ctx, &w)
			pause = max(watchInterval, min(watchCost*time.Since(began), time.Since(started)/4, maxWatchPause))
		}
	}()
	n.onStop(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done(): // a request to another node is still waiting for its response
		}
		return nil
	})
}

func (n *node) watchFlows(ctx context.Context, w *flows.Watcher) {
	var last []findings.Finding
	if p := n.diagnosis.ofFlows.Load(); p != nil {
		last = *p
	}
	if r := n.diagnosis.report.Load(); len(last) == 0 && (r == nil || !r.HasTraffic()) { // an idle node leaves its trail alone
		return
	}
	ctx, cancel := context.WithTimeout(trail.Pin(ctx), watchTimeout)
	defer cancel()
	reader, b := n.trail.Read(trail.Everything), &freshBroker{consoleBroker: n.consoleBroker()}
	found, err := w.Watch(ctx, reader, flows.JudgeBy(reader, b, b.storedBetween, n.omittedGroups), time.Now())
	if err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			n.log.Warn("checking the flows timed out, so a step that has stopped may not be reported", "timeout", watchTimeout)
		} else { // a failing trail is reported elsewhere
			n.log.Debug("cannot check the flows", "err", err)
		}
		found = slices.Clone(last)
		for i := range found {
			found[i].Stale = true
		}
	}
	n.diagnosis.ofFlows.Store(&found)
}

// consoleFindings returns the console's findings. Those of flows and missing topics are not among the alerts' findings.
func (n *node) consoleFindings() *findings.Report {
	r := n.diagnosis.report.Load().With(n.missingTopicFindings())
	if found := n.diagnosis.ofFlows.Load(); found != nil {
		return r.With(*found)
	}
	return r
}

package node

import (
	"context"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/reported"
	"github.com/contrailmq/contrail/tracing/trail"
)

// startWatchingErrors looks for the errors that handlers have begun to acknowledge. It returns nil on a node without a console.
func (n *node) startWatchingErrors(ctx context.Context) *reported.Watcher {
	if !n.conf.Is(config.RoleConsole) {
		return nil
	}
	w := &reported.Watcher{Trail: n.trail.Store().Read(trail.Everything)}
	hasTraffic := func() bool {
		r := n.diagnosis.report.Load()
		return r != nil && (r.HasTraffic() || r.HasAcknowledgments())
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer n.recoverDiagnosis()
		w.Run(ctx, hasTraffic, func(err error) { n.log.Debug("cannot check the errors of acknowledged messages", "err", err) })
	}()
	n.stops.Add(func(ctx context.Context) error {
		cancel()
		select {
		case <-done:
		case <-ctx.Done():
		}
		return nil
	})
	return w
}

package live

import (
	"context"

	"github.com/contrailmq/contrail/diagnostics/reported"
)

// WatchErrors runs w, which looks for the errors that handlers have begun to acknowledge, until ctx is canceled.
func (d *Diagnosis) WatchErrors(ctx context.Context, w *reported.Watcher) {
	defer recoverDiagnosis(d.Groups.Log)
	hasTraffic := func() bool {
		r := d.Report.Load()
		return r != nil && (r.HasTraffic() || r.HasAcknowledgments())
	}
	w.Run(ctx, hasTraffic, func(err error) { d.Groups.Log.Debug("cannot check the errors of acknowledged messages", "err", err) })
}

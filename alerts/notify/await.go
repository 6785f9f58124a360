package notify

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

const (
	// maxErrorWait is how long after an alert has fired its notification may wait for the handlers' error. An OpenTelemetry
	// SDK exports every 5 s, and the node remembers for another 5 s that it has found no error.
	maxErrorWait      = 15 * time.Second
	errorPollInterval = time.Second
)

// AwaitErrors returns a receiver that delays a new alert about failing messages until the group's handlers have reported
// their error, for at most 15 s. It is for nodes that accept such reports. It returns an Alertmanager unchanged, because
// that gets each alert again every minute.
func AwaitErrors(r engine.Receiver, diagnose Diagnoser) engine.Receiver {
	if r.Standing() {
		return r
	}
	return &awaiting{r, diagnose}
}

type awaiting struct {
	engine.Receiver
	diagnose Diagnoser
}

// Send implements engine.Receiver.
func (w *awaiting) Send(ctx context.Context, alerts []engine.Alarm) error {
	limit := time.Now().Add(maxErrorWait) // the clock of the node on which an alert fired may be ahead
	for i := range alerts {
		a := &alerts[i]
		deadline := time.UnixMilli(a.Fired).Add(maxErrorWait)
		for time.Now().Before(deadline) && time.Now().Before(limit) && w.lacksError(a) {
			select {
			case <-time.After(errorPollInterval):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return w.Receiver.Send(ctx, alerts)
}

// lacksError reports whether an alert is about messages that a group fails, and no handler has reported an error yet.
func (w *awaiting) lacksError(a *engine.Alarm) bool {
	group := a.Labels["consumer_group"]
	if group == "" || a.State != engine.Firing {
		return false
	}
	active, _ := w.diagnose(group)
	f := (&live{active: active}).find(a)
	if f == nil { // dead letters fire their alert up to one bucket before their finding appears
		return condition(a) == policy.SignalDeadLetters
	}
	failing := f.Kind == findings.DeadLettered || f.Kind == findings.RetryStorm || slices.Contains(failureCauses, f.Cause.Code)
	return failing && !slices.ContainsFunc(f.Evidence, func(s findings.Statement) bool {
		return s.Code == reportedError || s.Code == reportedDead
	})
}

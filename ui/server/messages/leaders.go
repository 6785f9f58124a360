package messages

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// maxLeaders limits the leaders listed in a lifecycle. The oldest are kept, because they cover the
// time when the message was stored.
const maxLeaders = 100

// addLeaders lists the leaders of the message's broker group during its lifecycle, unless a single
// replica led throughout.
func addLeaders(c *call.Call, ctx context.Context, out *api.MessageLife) {
	if c.TrailOff() || out.Life.Answer == trail.Failed {
		return
	}
	from, to := lifecycleRange(out)
	all, err := c.Trail.Leaders(ctx, out.Life.Messages[0].Broker, from, to)
	if err != nil {
		out.LeadersReason = problem.Clip(err.Error())
		return
	}
	var list []trail.Leadership
	for _, l := range all {
		if l.FromMicros <= to && (l.ToMicros == 0 || l.ToMicros+l.GapMicros >= from) {
			list = append(list, l)
		}
	}
	if len(list) > 1 || len(list) == 1 && list[0].ToMicros > 0 && list[0].ToMicros < to {
		out.Leaders = list[:min(len(list), maxLeaders)]
	}
}

// lifecycleRange returns the time range of a lifecycle in Unix µs. It ends at the last record, or
// now if the message is still in progress.
func lifecycleRange(l *api.MessageLife) (from, to int64) {
	for i := range l.Life.Messages {
		m := &l.Life.Messages[i]
		if from == 0 {
			from = max(m.ReceivedMicros, 0)
		}
		if from == 0 {
			from = m.AppendedMicros
		}
		to = max(to, m.AppendedMicros, m.SyncedMicros, m.AckedMicros)
	}
	for i := range l.Life.Deliveries {
		to = max(to, l.Life.Deliveries[i].SentMicros)
	}
	for i := range l.Life.Settlements {
		to = max(to, l.Life.Settlements[i].AtMicros)
	}
	for i := range l.Life.Steps {
		to = max(to, l.Life.Steps[i].AtMicros+l.Life.Steps[i].DurationMicros)
	}
	for i := range l.Verdicts {
		if inProgress(l.Verdicts[i].State) {
			to = max(to, l.Now*time.Millisecond.Microseconds())
		}
	}
	return from, to
}

// inProgress reports whether a message in this state is still awaiting delivery or acknowledgment.
func inProgress(s verdict.State) bool {
	switch s {
	case verdict.Scheduled, verdict.Waiting, verdict.Offline, verdict.Delivered, verdict.Retrying:
		return true
	}
	return false
}

package live

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/replicas"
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
	// Checks continue for this long after the last message. A burst can end between two of them, and its keys are overdue only later.
	watchAfterTraffic = 2 * maxWatchPause
)

// Flows looks for the steps that have stopped following. The leader of the meta group does that for all consoles, even if
// it has none itself. A console looks for itself only if it cannot get the leader's result.
type Flows struct {
	Groups    *groups.Set
	View      *view.Broker
	Diagnosis *Diagnosis
	Console   bool // whether this node has one
	Alerts    bool // whether this node can evaluate alerts

	read     groups.Read[*flows.Watcher]
	readAt   atomic.Int64 // when another node last read the result, in Unix nanoseconds
	result   atomic.Pointer[flows.Watcher]
	findings atomic.Pointer[[]findings.Finding]
}

// Offer lets the other nodes read the result. Call it before the ports open.
func (f *Flows) Offer() { f.read = groups.Offer(f.Groups, "flows", f.serve) }

// Findings returns the findings of the latest result.
func (f *Flows) Findings() []findings.Finding {
	if found := f.findings.Load(); found != nil {
		return *found
	}
	return nil
}

// Run watches the flows until ctx is canceled.
func (f *Flows) Run(ctx context.Context, rows *replicas.Set) {
	defer recoverDiagnosis(f.Groups.Log)
	var w flows.Watcher
	var seen traffic
	for started, next := time.Now(), time.Now().Add(firstWatch); ; {
		// A new result waits for the next tick, at which the other nodes copy it. All consoles thus change together.
		f.publish(w)
		select {
		case <-ctx.Done():
			return
		case <-time.After(adoptDelay):
		}
		seen.note(f.Diagnosis.Report.Load(), time.Now())
		isIdle := !w.HasFaults() && !seen.isRecent(time.Now()) // an idle node leaves its trail alone
		if copied, ok := f.ofLeader(ctx); ok {
			w = copied
			f.publish(w)
		} else if began := time.Now(); began.After(next) && f.isWanted() && !isIdle {
			f.watch(ctx, rows, &w)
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
}

// traffic remembers when the cluster last received messages.
type traffic struct {
	last      time.Time
	isUnknown bool // there is no report, as on a node without a console or alerts
}

func (t *traffic) note(r *findings.Report, now time.Time) {
	t.isUnknown = r == nil
	if r != nil && r.HasTraffic() {
		t.last = now
	}
}

// isRecent reports whether there may be keys that have not been checked yet.
func (t *traffic) isRecent(now time.Time) bool {
	return t.isUnknown || now.Sub(t.last) < watchAfterTraffic
}

// serve returns the result of this node's watcher to another node.
func (f *Flows) serve(context.Context, *groups.Replica, groups.Args) (*flows.Watcher, *service.Error) {
	f.readAt.Store(time.Now().UnixNano())
	return f.result.Load(), nil
}

// isWanted reports whether any console shows this node's result, or alerts depend on it.
func (f *Flows) isWanted() bool {
	evaluatesAlerts := f.Alerts && f.Groups.LeadsMeta()
	return f.Console || evaluatesAlerts || time.Since(time.Unix(0, f.readAt.Load())) < watchInterval
}

func (f *Flows) publish(w flows.Watcher) {
	f.findings.Store(new(w.Findings()))
	f.result.Store(&w)
}

// Result returns the latest result, or nil.
func (f *Flows) Result() *flows.Watcher { return f.result.Load() }

// ofLeader returns the watcher of the meta group's leader, if that is another node.
func (f *Flows) ofLeader(ctx context.Context) (flows.Watcher, bool) {
	meta := f.Groups.Meta()
	if leader := f.Groups.Leader(meta); leader != 0 && !f.Groups.LeadsMeta() && f.Console {
		if w, err := f.read.OnNode(ctx, f.Groups, meta, leader, groups.Args{}); err == nil && w != nil {
			return *w, true
		}
	}
	return flows.Watcher{}, false
}

func (f *Flows) watch(ctx context.Context, rows *replicas.Set, w *flows.Watcher) {
	ctx, cancel := context.WithTimeout(trail.Pin(ctx), watchTimeout)
	defer cancel()
	reader, b := rows.Read(trail.Everything), f.View.Fresh()
	err := w.Watch(ctx, reader, flows.JudgeBy(reader, b, b.StoredBetween, f.Groups.Omitted), time.Now())
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		f.Groups.Log.Warn("checking the flows timed out, so a step that has stopped may not be reported", "timeout", watchTimeout)
	} else if err != nil { // a failing trail is reported elsewhere
		f.Groups.Log.Debug("cannot check the flows", "err", err)
	}
}

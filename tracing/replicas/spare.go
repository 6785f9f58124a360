package replicas

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A spare node holds no replica of any broker group, so it stores and delivers no messages. Once the records from its time with a
// replica are in the trail, it announces that in its reports. No query depends on it after that, and it can stop without leaving a gap.

// heardWithin is how long the other nodes take to fetch a new report.
const heardWithin = inspect.ReportInterval * 3 / 2

// noteSpare records since when this node has been spare.
func (t *Set) noteSpare(now time.Time) {
	if c := t.o.Cluster; c.HoldsReplica(c.ID) {
		t.spareSince.Store(0)
	} else {
		t.spareSince.CompareAndSwap(0, now.UnixMicro())
	}
}

// ownProgress returns this node's progress on a replica, for its report.
func (t *Set) ownProgress(r *replica) inspect.TrailProgress {
	p, since := r.reportedProgress(), t.spareSince.Load()
	p.Spare = since != 0 && p.ToMicros >= since && len(p.Logs) == 0
	return p
}

// dispensable reports whether a replica of the trail needs nothing more from a node.
func (t *Set) dispensable(node uint64, r *replica) bool {
	c := t.o.Cluster
	report := c.Reports.of(node)
	return report.TrailReport != nil && report.Shipped[r.node].Spare && !c.HoldsReplica(node)
}

// left reports whether a dispensable node has stopped. While it runs, its events and rejections are waited for like any others.
func (t *Set) left(node uint64, r *replica, now time.Time) bool {
	c := t.o.Cluster
	return node != c.ID && t.dispensable(node, r) && (!c.Connected(node) || now.Sub(c.Reports.of(node).at) >= inspect.ReportMaxAge)
}

// announceLeaving makes sure that the other nodes know that a spare node has written its rows, if it is stopped right after it has
// lost its last replica. Call it after the last flush.
func (t *Set) announceLeaving(ctx context.Context) {
	if t.spareSince.Load() == 0 {
		return
	}
	if announced := t.announcedSpare.Load(); announced != nil {
		sleep(ctx, heardWithin-time.Since(*announced))
		return
	}
	sleep(ctx, inspect.ReportInterval+heardWithin) // watchReplicas publishes the next report meanwhile
}

// noteAnnounced records since when this node's reports have called it spare for all replicas.
func (t *Set) noteAnnounced(report *inspect.TrailReport, now time.Time) {
	for _, p := range report.Shipped {
		if !p.Spare {
			t.announcedSpare.Store(nil)
			return
		}
	}
	t.announcedSpare.CompareAndSwap(nil, &now)
}

// leavesSpare reports whether queries should move from a replica on a spare node, which may be stopped at any time, to one that is
// as good.
func (t *Set) leavesSpare(from, to *replica, state inspect.TrailReplica) bool {
	return t.dispensable(from.node, to) && t.o.Cluster.HoldsReplica(to.node) && state.Up && state.Current && !state.Refilling
}

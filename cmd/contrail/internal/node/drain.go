package node

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/alerts/health"
	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

const drainInterval = 200 * time.Millisecond

// lifecycle holds the times that decide when a node may stop, and when others may rely on it again. See ADR 38.
type lifecycle struct {
	terminate <-chan struct{}           // closed when the node is told to drain and stop
	settles   time.Time                 // when clients will have learned that the node is back; set before node.started
	stopping  atomic.Int64              // when the drain began, in Unix milliseconds, or 0
	routed    atomic.Pointer[time.Time] // when a route may last have named this node as a leader
}

// watchSignals returns a channel that the first signal closes. The second one calls stop.
func watchSignals(ctx context.Context, signals <-chan os.Signal, stop func()) <-chan struct{} {
	first := make(chan struct{})
	go func() {
		for _, act := range []func(){func() { close(first) }, stop} {
			select {
			case <-signals:
				act()
			case <-ctx.Done():
				return
			}
		}
	}()
	return first
}

// startUnlessTerminated starts the node. A signal cancels a start, because there are no clients to wait for yet.
func (n *node) startUnlessTerminated(ctx context.Context) error {
	started := make(chan struct{})
	defer close(started)
	go func() {
		select {
		case <-n.life.terminate:
			n.cancel(nil)
		case <-started:
		}
	}()
	return n.start(ctx)
}

func (l *lifecycle) terminated() bool {
	select {
	case <-l.terminate:
		return true
	default:
		return false
	}
}

func (l *lifecycle) isStopping() bool { return l.stopping.Load() != 0 }

func (l *lifecycle) markRouted() { l.routed.Store(new(time.Now())) }

// settleTime returns how long after this start clients may be unable to use the node.
func (n *node) settleTime() time.Duration {
	switch {
	case n.groups.Net == nil || !n.hadLog:
		return 0
	case n.hasHostName(n.conf.Replication.ID):
		return cluster.NameRefresh
	}
	return cluster.RouteRefresh
}

// hasHostName reports whether clients find a node through DNS, in which case its IP address may change at a restart.
func (n *node) hasHostName(id uint64) bool {
	return hostport.HasName(n.groups.Addr(n.groups.Meta().Name, id))
}

// drain sends this node's clients to the other nodes, and returns when the node can stop or ctx is done. It stores
// nothing, so a node that is killed meanwhile starts like any other, and was only a follower.
func (n *node) drain(ctx context.Context) {
	if n.groups.Net == nil || n.site.Standby() {
		return
	}
	limits, watch := n.conf.Shutdown, drainWatch{n: n, start: time.Now(), forwarded: n.forwardedRequests()}
	n.life.stopping.Store(watch.start.UnixMilli()) // fails the readiness checks
	n.transferLeadership(ctx)
	for _, b := range n.groups.All() {
		n.leaveRoutesIfStopping(b)
	}
	for last := cluster.NoWait; ctx.Err() == nil; sleep(ctx, drainInterval) {
		d := watch.observe(time.Now())
		wait := d.Wait(limits)
		if wait == cluster.NoWait {
			n.logDrained(d)
			return
		}
		if wait != last {
			n.log.Info("draining; a second signal stops the node at once", "waitingFor", wait, "clients", d.Clients)
			last = wait
		}
		n.extendSystemdTimeout("Waiting for " + string(wait))
		if n.closeExternal != nil && d.Elapsed >= time.Duration(limits.BalancerDelay) {
			_ = n.closeExternal() // the final shutdown reports the error
		}
	}
}

// leaveRoutesIfStopping takes a stopping node's replica out of the routes while another node leads its group.
func (n *node) leaveRoutesIfStopping(b *groups.Replica) {
	if reg := b.Registrar.Load(); reg != nil && n.life.isStopping() {
		b.Registering.Lock()
		defer b.Registering.Unlock()
		reg.SetWithdrawn(!b.Svc.Leads())
	}
}

func (n *node) logDrained(d cluster.Drain) {
	took := d.Elapsed.Round(time.Millisecond)
	switch {
	case d.Needed && (!d.OthersTakeOver || took > transferTimeout): // right after a transfer, the replicas' states are unknown
		n.log.Warn("stopping although a broker group loses its majority (shutdown.keepMajorityFor)", "waited", took)
	case !d.OthersTakeOver:
		n.log.Info("not waiting for clients, because no other node can take over")
	case d.InUse():
		n.log.Warn("stopping although clients may still use this node (shutdown.drainFor)", "waited", took, "clients", d.Clients)
	default:
		n.log.Info("drained", "took", took)
	}
}

// A drainWatch collects the facts of a cluster.Drain.
type drainWatch struct {
	n           *node
	start       time.Time
	forwarded   int64
	forwardedAt time.Time // when forwarded last grew
}

func (w *drainWatch) observe(now time.Time) cluster.Drain {
	n := w.n
	if count := n.forwardedRequests(); count != w.forwarded {
		w.forwarded, w.forwardedAt = count, now
	}
	if leadsAny(n.groups.All()) {
		n.life.markRouted()
	}
	stop := health.Stop{Node: n.conf.Replication.ID, Nodes: n.reports.Nodes(now), Groups: n.view.InspectNode().Groups}
	return cluster.Drain{Elapsed: now.Sub(w.start), SinceRouted: now.Sub(*n.life.routed.Load()), SinceForwarded: now.Sub(w.forwardedAt),
		Clients: n.clientConnections(), OthersTakeOver: stop.OthersTakeOver(), Needed: stop.NeededBy() != ""}
}

func (n *node) forwardedRequests() (count int64) {
	for _, b := range n.groups.All() {
		count += b.PortStats().Forwarded.Load()
	}
	return count
}

// clientConnections counts the connections of applications, without those of other nodes.
func (n *node) clientConnections() (count int) {
	for _, b := range n.groups.All() {
		count += int(b.PortStats().Clients.Load())
	}
	if n.grpc != nil {
		count += n.grpc.ClientConnections()
	}
	return count
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

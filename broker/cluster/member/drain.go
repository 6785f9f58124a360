package member

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

const (
	drainInterval   = 200 * time.Millisecond
	transferTimeout = 3 * time.Second // how long a stopping node waits for leadership transfers
	// maxLeaderless is how long a starting node waits for leaders. After that, it is probably the first of several nodes
	// that are started in turn, and waiting would hold up the others.
	maxLeaderless = 10 * time.Second
	maxRejoin     = time.Hour
)

// Serving notes that the node starts to serve clients. They need time to learn that if it is a restart.
func (m *Member) Serving(restart bool) {
	m.settles = time.Now()
	switch set := m.Groups; {
	case m.executor == nil || !restart:
	case hostport.HasName(set.Addr(set.Meta().Name, set.Self)): // its IP address may have changed
		m.settles = m.settles.Add(plan.NameRefresh)
	default:
		m.settles = m.settles.Add(plan.RouteRefresh)
	}
	m.markRouted() // its own name server lists it as the leader until the real one has registered
}

// Stopping reports whether the node has received a signal to stop.
func (m *Member) Stopping() bool { return m.stopping.Load() != 0 }

// DescribeLife adds to the node's status whether it has just started or recovered, or is stopping.
func (m *Member) DescribeLife(s *inspect.NodeStatus) {
	s.StoppingSince, s.SettlesIn = m.stopping.Load(), max(0, time.Until(m.settles).Milliseconds())
	if m.Groups.Net != nil && m.Groups.Unfit() == "" { // an unfit node has been out of the routes
		s.SettlesIn = max(s.SettlesIn, time.Until(m.Groups.LastUnfit().Add(plan.RouteRefresh)).Milliseconds())
	}
}

func (m *Member) markRouted() { m.routed.Store(new(time.Now())) }

// LeaderChanged updates the routes of a replica. The shard's loop calls it.
func (m *Member) LeaderChanged(b *groups.Replica, st shard.Status) {
	if b.LedTerm != 0 || st.Lead == 0 { // without a leader, routes name a follower in its place
		m.markRouted()
	}
	b.Register()
	m.leaveRoutesIfStopping(b)
}

// leaveRoutesIfStopping takes a stopping node's replica out of the routes while another node leads its group.
func (m *Member) leaveRoutesIfStopping(b *groups.Replica) {
	if reg := b.Registrar.Load(); reg != nil && m.Stopping() {
		b.Registering.Lock()
		defer b.Registering.Unlock()
		reg.SetWithdrawn(!b.Svc.Leads())
	}
}

// AwaitRejoin returns when this node no longer makes it unsafe to stop another one, or when waiting would not help. It calls waiting
// with the reason for the wait, and stops waiting if that returns false.
func (m *Member) AwaitRejoin(ctx context.Context, waiting func(status string) bool) {
	start := time.Now()
	for ledAt := start; ctx.Err() == nil; sleep(ctx, drainInterval) {
		behind, led := m.groupBehind()
		if led {
			ledAt = time.Now()
		}
		var status string
		switch {
		case time.Since(ledAt) > maxLeaderless || time.Since(start) > maxRejoin:
			m.Groups.Log.Warn("reporting the start to systemd although a replica has not caught up; check `contrail cluster status` "+
				"before you stop another node", "broker", behind, "hasLeader", led)
		case behind != "":
			status = "Serving, and waiting for the replica of " + behind + " to catch up"
		case time.Now().Before(m.settles.Add(inspect.ReportMaxAge)): // the other nodes learn it from the next report
			status = "Serving, and waiting for clients to learn that this node is back"
		}
		if status == "" || !waiting(status) {
			return
		}
	}
}

// groupBehind returns a broker group whose replica on this node has not caught up, or "". led is false if that group has
// no leader.
func (m *Member) groupBehind() (name string, led bool) {
	for _, g := range m.Describe() {
		if !g.Elsewhere && !g.CaughtUp(g.Member, g.Repairing) {
			return g.Name, g.Leader != 0
		}
	}
	return "", true
}

// HandOver tries to move the leadership of all groups to other nodes before the node stops, so that no request fails. It waits for at
// most transferTimeout.
func (m *Member) HandOver(ctx context.Context) error {
	if m.Groups.Site.Closed() != nil { // the other nodes are stopping too
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	moving := m.executor.HandOver()
	for ctx.Err() == nil && slices.ContainsFunc(moving, func(r change.Replica) bool { return r.Service().Leads() }) {
		sleep(ctx, 10*time.Millisecond)
	}
	return nil
}

// DrainOptions holds the limits of a drain, and the node's ports besides those of its replicas.
type DrainOptions struct {
	plan.ShutdownLimits
	OtherClients  func() int // counts the connections of applications to those ports
	CloseExternal func()     // moves the external clients away; it may be called repeatedly
	Waiting       func(status string)
}

// Drain sends this node's clients to the other nodes, and returns when the node can stop or ctx is done. It stores
// nothing, so a node that is killed meanwhile starts like any other, and was only a follower.
func (m *Member) Drain(ctx context.Context, o DrainOptions) {
	if m.executor == nil || m.Groups.Site.Standby() {
		return
	}
	watch := drainWatch{m: m, start: time.Now(), forwarded: m.forwardedRequests(), otherClients: o.OtherClients}
	m.stopping.Store(watch.start.UnixMilli()) // fails the readiness checks
	_ = m.HandOver(ctx)                       // it cannot fail
	for _, b := range m.Groups.All() {
		m.leaveRoutesIfStopping(b)
	}
	for last := plan.NoWait; ctx.Err() == nil; sleep(ctx, drainInterval) {
		d := watch.observe(time.Now())
		wait := d.Wait(o.ShutdownLimits)
		if wait == plan.NoWait {
			m.logDrained(d)
			return
		}
		if wait != last {
			m.Groups.Log.Info("draining; a second signal stops the node at once", "waitingFor", wait, "clients", d.Clients)
			last = wait
		}
		o.Waiting("Waiting for " + string(wait))
		if d.Elapsed >= o.BalancerDelay {
			o.CloseExternal()
		}
	}
}

func (m *Member) logDrained(d plan.Shutdown) {
	log, took := m.Groups.Log, d.Elapsed.Round(time.Millisecond)
	switch {
	case d.Needed && (!d.OthersTakeOver || took > transferTimeout): // right after a transfer, the replicas' states are unknown
		log.Warn("stopping although a broker group loses its majority (shutdown.keepMajorityFor)", "waited", took)
	case !d.OthersTakeOver:
		log.Info("not waiting for clients, because no other node can take over")
	case d.InUse():
		log.Warn("stopping although clients may still use this node (shutdown.drainFor)", "waited", took, "clients", d.Clients)
	default:
		log.Info("drained", "took", took)
	}
}

// A drainWatch collects the facts of a plan.Shutdown.
type drainWatch struct {
	m            *Member
	otherClients func() int
	start        time.Time
	forwarded    int64
	forwardedAt  time.Time // when forwarded last grew
}

func (w *drainWatch) observe(now time.Time) plan.Shutdown {
	m, clients := w.m, w.otherClients()
	if count := m.forwardedRequests(); count != w.forwarded {
		w.forwarded, w.forwardedAt = count, now
	}
	for _, b := range m.Groups.All() {
		clients += int(b.PortStats().Clients.Load()) // without the connections of other nodes
		if b.Svc.Leads() {
			m.markRouted()
		}
	}
	s, stop := plan.Seen(m.Reports.Nodes(now), m.Describe()), plan.Stop{Node: m.Groups.Self}
	return plan.Shutdown{Elapsed: now.Sub(w.start), SinceRouted: now.Sub(*m.routed.Load()), SinceForwarded: now.Sub(w.forwardedAt),
		Clients: clients, OthersTakeOver: stop.OthersTakeOver(s), Needed: stop.NeededBy(s) != ""}
}

func (m *Member) forwardedRequests() (count int64) {
	for _, b := range m.Groups.All() {
		count += b.PortStats().Forwarded.Load()
	}
	return count
}

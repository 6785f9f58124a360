package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/peer"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/idindex"
	"github.com/contrailmq/contrail/tracing/replicas"
)

// startTrail starts shipping the trail. It does not block the broker.
func (n *node) startTrail(ctx context.Context) error {
	c := &n.conf
	if c.Trail.Engine == config.TrailOff {
		n.log.Warn("the trail is disabled (trail.engine: off)")
		n.trailBackup.Serve(nil)
		return nil
	}
	o := replicas.Options{Node: c.Node, Dir: c.TrailDir(), Nodes: c.TrailNodes(), KeepFor: time.Duration(c.Trail.KeepFor),
		MemoryBytes: int64(n.budget.Engine), HadRows: n.hadLog, ShipDir: c.ShipDir, StandbyShipDir: c.StandbyShipDir,
		OnPowerLoss: n.onTrailPowerLoss, Log: n.log, Linger: n.linger, FlushTimeout: n.flushTimeout,
		BlockBytes: n.trailBlockBytes(), Elsewhere: n.elsewhere, Born: n.born}
	if c.Trail.BusinessIDs {
		n.startIDKey(ctx)
		o.IDHasher = n.idKey.Hasher
	}
	if c.Trail.Engine != config.TrailEmbedded {
		server, err := c.TrailServer()
		if err != nil {
			return fmt.Errorf("trail: %w", err)
		}
		o.Server = &server
	}
	if r := &c.Replication; n.members != nil {
		o.HadRows = o.HadRows || !slices.Contains(r.InitialMembers(), r.ID) // the others had a trail before it joined
		o.Cluster = &replicas.Cluster{ID: r.ID, IDs: r.IDs(), TrailNode: c.Trail.Node, Reports: &n.trailReports,
			NodeName: r.NodeName, Dial: n.members.net.Dial, Connected: n.members.connected,
			BrokerGroups: n.brokerGroupNames, GroupsLedBy: n.groupsLedBy, HoldsReplica: n.holdsReplica, AskHeld: n.askHeldRows}
	}
	t, err := replicas.Open(ctx, o)
	if err != nil {
		return fmt.Errorf("trail: %w", err)
	}
	n.onStop(func(context.Context) error { return t.Close() })
	n.trail = t
	n.trailBackup.Serve(t)
	if n.members != nil {
		n.members.trail.Store(t)
	}
	tee, err := n.startTee(ctx)
	if err != nil {
		return err
	}
	var groups []replicas.BrokerGroup
	for _, b := range n.brokers.all() {
		groups = append(groups, n.trailSource(b))
	}
	t.StartShipping(ctx, tee, groups...)
	n.onStop(func(ctx context.Context) error { t.StopShipping(ctx); return nil })
	return nil
}

// born returns when the first broker group was created, or 0 if that is unknown.
func (n *node) born() int64 {
	if all := n.brokers.all(); len(all) > 0 {
		return all[0].born()
	}
	return 0
}

func (n *node) trailSource(b *broker) replicas.BrokerGroup {
	g := replicas.BrokerGroup{Name: b.name, Log: b.svc.Shard(), Journal: b.journal, Restarted: n.hadLog, Cluster: n.conf.Cluster,
		Born: b.born, Leads: b.svc.Leads, LedBy: func(term uint64) uint64 { return b.terms.Leader(term) }}
	p := n.site.Promotion()
	g.Inherited.Index, g.Inherited.Micros, g.Inherited.PromotedAt = p.Ends[b.name].Index, p.Ends[b.name].Micros, p.At*1000
	g.Inherited.Forced = p.Forced
	if n.idKey != nil {
		g.IDs = idindex.New(n.idKey, b.svc.Admin.Setting)
	}
	return g
}

// askHeldRows implements replicas.Cluster.AskHeld.
func (n *node) askHeldRows(id uint64, q replicas.HeldRequest, timeout time.Duration) ([]byte, error) {
	meta := n.metaBroker()
	i := slices.IndexFunc(n.conf.Replication.Nodes, func(p config.ReplicationNode) bool { return p.ID == id })
	body, err := heldRowsCall.Pooled(&meta.reads.pool, n.conf.Replication.Nodes[i].Brokers[meta.name], timeout, q)
	if peer.Rejected(err) {
		return nil, fmt.Errorf("%w: %w", replicas.ErrDeclined, err)
	}
	return body, err
}

// serveHeldRows implements remoting.Options.HeldRows.
func (n *node) serveHeldRows(request []byte) ([]byte, *service.Error) {
	var q replicas.HeldRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, service.Reject(service.CodeSystemError, "invalid request for the trail's rows: %v", err)
	}
	if n.members == nil || n.members.trail.Load() == nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "this node does not ship the trail of a cluster")
	}
	body, err := n.members.trail.Load().ServeHeld(context.Background(), q)
	if err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "%v", err)
	}
	return body, nil
}

func (n *node) onTrailPowerLoss() {
	n.log.Warn(changes.Events.Text(catalog.Locale{}, journal.TrailCut, nil))
	if all := n.brokers.all(); len(all) > 0 { // all broker groups share one trail
		all[0].record(journal.NewEvent(journal.TrailCut))
	}
}

func (n *node) brokerGroupNames() (names []string) {
	for _, b := range n.brokers.all() {
		names = append(names, b.name)
	}
	return names
}

// groupsLedBy returns the broker groups that a node leads, as far as this node knows.
func (n *node) groupsLedBy(id uint64) (names []string) {
	for _, b := range n.brokers.all() {
		if n.leader(b) == id {
			names = append(names, b.name)
		}
	}
	return names
}

// holdsReplica reports whether a node holds a replica of any broker group, as far as this node knows.
func (n *node) holdsReplica(id uint64) bool {
	return slices.ContainsFunc(n.brokers.all(), func(b *broker) bool {
		if g, ok := n.remoteGroup(b); ok {
			return g.HasReplicaOn(id)
		}
		return slices.Contains(b.svc.Shard().Status().Members.Voters, id)
	})
}

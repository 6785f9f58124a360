package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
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
		BlockBytes: n.trailBlockBytes(), Elsewhere: n.elsewhere, Born: n.groups.Born}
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
	if r := &c.Replication; n.groups.Net != nil {
		o.HadRows = o.HadRows || !slices.Contains(r.InitialMembers(), r.ID) // the others had a trail before it joined
		o.Cluster = &replicas.Cluster{ID: r.ID, IDs: r.IDs(), TrailNode: c.Trail.Node, Reports: &n.trailReports,
			NodeName: r.NodeName, Dial: n.groups.Net.Dial, Connected: n.groups.Net.Connected,
			BrokerGroups: n.groups.Names, GroupsLedBy: n.groups.LedBy, HoldsReplica: n.groups.HoldsReplica, AskHeld: n.askHeldRows}
	}
	t, err := replicas.Open(ctx, o)
	if err != nil {
		return fmt.Errorf("trail: %w", err)
	}
	n.stops.AddCloser(t.Close)
	n.trail = t
	n.trailBackup.Serve(t)
	if n.groups.Net != nil {
		n.sharedTrail.Store(t)
	}
	tee, err := n.startTee(ctx)
	if err != nil {
		return err
	}
	var groups []replicas.BrokerGroup
	for _, b := range n.groups.All() {
		groups = append(groups, n.trailSource(b))
	}
	t.StartShipping(ctx, tee, groups...)
	n.stops.Add(func(ctx context.Context) error { t.StopShipping(ctx); return nil })
	return nil
}

func (n *node) trailSource(b *groups.Replica) replicas.BrokerGroup {
	g := replicas.BrokerGroup{Name: b.Name, Log: b.Svc.Shard(), Journal: b.Journal, Restarted: n.hadLog, Cluster: n.conf.Cluster,
		Born: b.Born, Leads: b.Svc.Leads, LedBy: func(term uint64) uint64 { return b.Terms.Leader(term) }}
	p := n.site.Promotion()
	g.Inherited.Index, g.Inherited.Micros, g.Inherited.PromotedAt = p.Ends[b.Name].Index, p.Ends[b.Name].Micros, p.At*1000
	g.Inherited.Forced = p.Forced
	if n.idKey != nil {
		g.IDs = idindex.New(n.idKey, b.Svc.Admin.Setting)
	}
	return g
}

// askHeldRows implements replicas.Cluster.AskHeld.
func (n *node) askHeldRows(id uint64, q replicas.HeldRequest, timeout time.Duration) ([]byte, error) {
	meta := n.groups.Meta()
	i := slices.IndexFunc(n.conf.Replication.Nodes, func(p config.ReplicationNode) bool { return p.ID == id })
	body, err := heldRowsCall.Pooled(&meta.Pool, n.conf.Replication.Nodes[i].Brokers[meta.Name], timeout, q)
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
	if n.sharedTrail.Load() == nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "this node does not ship the trail of a cluster")
	}
	body, err := n.sharedTrail.Load().ServeHeld(context.Background(), q)
	if err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "%v", err)
	}
	return body, nil
}

func (n *node) onTrailPowerLoss() {
	n.log.Warn(changes.Events.Text(catalog.Locale{}, journal.TrailCut, nil))
	if all := n.groups.All(); len(all) > 0 { // all broker groups share one trail
		all[0].Record(journal.NewEvent(journal.TrailCut))
	}
}

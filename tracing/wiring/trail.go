package wiring

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/idindex"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Trail connects a node's trail to its broker groups and to the other nodes. Requests may arrive before Open.
type Trail struct {
	Groups   *groups.Set
	Registry *meta.Registry
	Cluster  string // its name
	Reports  replicas.Reports
	Backup   replicas.BackupSource

	set    *replicas.Set
	shared atomic.Pointer[replicas.Set] // set, if other nodes may reach it
	idKey  *idindex.Key                 // nil unless business IDs are indexed
	hadLog bool
}

// Options holds the settings of a node's trail.
type Options struct {
	replicas.Options        // with only the settings
	TrailNode        uint64 // trail.node
	BusinessIDs      bool
	HadLog           bool // whether any broker group already had a log when the node started
	JoinedLater      bool // whether the other nodes had a trail before this one joined
}

// Open opens the trail's storage, and adds what closes it to l.
func (t *Trail) Open(ctx context.Context, o Options, l *stops.List) (*replicas.Set, error) {
	s := t.Groups
	t.hadLog = o.HadLog
	o.Node, o.Log, o.HadRows = s.Name, s.Log, o.HadLog || o.JoinedLater
	o.OnPowerLoss, o.Elsewhere, o.Removals, o.Born = t.onPowerLoss, t.elsewhere, t.removals, s.Born
	if o.BusinessIDs {
		t.idKey = idindex.NewKey(t.Registry, s.Log)
		l.Go(ctx, t.idKey.Run)
		o.IDHasher = t.idKey.Hasher
	}
	if s.Net != nil && o.Memory != nil {
		o.Memory.NodeName = s.NodeName
		o.Elsewhere = func() []trail.Gap { return append(t.elsewhere(), t.gapsOfOtherNodes()...) }
	} else if s.Net != nil {
		o.Cluster = &replicas.Cluster{ID: s.Self, IDs: s.IDs(), TrailNode: o.TrailNode, Reports: &t.Reports,
			NodeName: s.NodeName, Dial: s.Net.Dial, Connected: s.Net.Connected,
			BrokerGroups: s.Names, GroupsLedBy: s.LedBy, HoldsReplica: s.HoldsReplica, AskHeld: t.askHeld}
	}
	set, err := replicas.Open(ctx, o.Options)
	if err != nil {
		return nil, fmt.Errorf("trail: %w", err)
	}
	l.AddCloser(set.Close)
	t.set = set
	t.Backup.Serve(set)
	if o.Cluster != nil {
		t.shared.Store(set)
	}
	return set, nil
}

// StartShipping starts to derive the trail of all broker groups, without blocking them. tee may be nil.
func (t *Trail) StartShipping(ctx context.Context, tee trail.Sink, l *stops.List) {
	var sources []replicas.BrokerGroup
	for _, b := range t.Groups.All() {
		sources = append(sources, t.source(b))
	}
	t.set.StartShipping(ctx, tee, sources...)
	l.Add(func(ctx context.Context) error { t.set.StopShipping(ctx); return nil })
}

// Ship adds a broker group that has started later. It does nothing if the trail is off.
func (t *Trail) Ship(b *groups.Replica) {
	if t.set != nil {
		t.set.Ship(t.source(b))
	}
}

func (t *Trail) source(b *groups.Replica) replicas.BrokerGroup {
	g := replicas.BrokerGroup{Name: b.Name, Log: b.Svc.Shard(), Journal: b.Journal, Restarted: t.hadLog, Cluster: t.Cluster,
		Born: b.Born, Leads: b.Svc.Leads, LedBy: func(term uint64) uint64 { return b.Terms.Leader(term) }}
	p := t.Groups.Site.Promotion()
	g.Inherited.Index, g.Inherited.Micros, g.Inherited.PromotedAt = p.Ends[b.Name].Index, p.Ends[b.Name].Micros, p.At*1000
	g.Inherited.Forced = p.Forced
	if t.idKey != nil {
		g.IDs = idindex.New(t.idKey, b.Svc.Admin.Setting)
	}
	return g
}

func (t *Trail) onPowerLoss() {
	b, e := t.Groups.Meta(), journal.NewEvent(journal.TrailCut) // all broker groups share one trail
	t.Groups.Log.Warn(b.Observer.Word(&e))
	b.Record(e)
}

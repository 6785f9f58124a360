// Package migration runs a migration from Apache RocketMQ on a node. Package migrate has its steps and decisions.
package migration

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// announceInterval bounds the time until Apache's name servers hear of a new leader.
const announceInterval = 100 * time.Millisecond

const (
	rejectionsTimeout                                          = time.Second
	rejectionsCall    peer.Call[peer.None, migrate.Rejections] = wire.NodeRejections
)

// A Node is one node's part in a migration.
type Node struct {
	Groups   *groups.Set
	Registry *meta.Registry
	Cluster  string // its name
	// NameServers returns the name servers that clients use, given the address of the meta group.
	NameServers func(netip.AddrPort) string
	Guard       *access.Guard // nil if access control is off
	Rejected    migrate.RejectionLog
}

// Engine returns what takes the steps of a migration.
func (m *Node) Engine() *migrate.Engine {
	meta := m.Groups.Meta()
	return &migrate.Engine{Registry: m.Registry, Own: admin.Client{Addr: m.Groups.OwnAddr(), By: migrate.Actor},
		Cluster: m.Cluster, NameServers: m.NameServers(meta.Store), Guard: m.Guard, Rejections: m.clusterRejections,
		Leads: func() bool { return m.Groups.Started.Load() && meta.Svc.Leads() }, Log: m.Groups.Log}
}

// clusterRejections implements migrate.Engine.Rejections.
func (m *Node) clusterRejections() (all migrate.Rejections, unknown []string) {
	asked, reports := groups.AskOthers(m.Groups, func(addr string) migrate.Rejections {
		report, _ := rejectionsCall.Pooled(&m.Groups.Meta().Pool, addr, rejectionsTimeout, peer.None{}) // a nil report counts as unknown
		return report
	})
	all = m.Rejected.Recent()
	for i, p := range asked {
		if reports[i] == nil {
			unknown = append(unknown, p.Name)
		}
		all.Merge(reports[i])
	}
	return all, unknown
}

// Follow registers a replica with Apache's name servers during a migration, in the role that it has in reg. For
// the meta group, it also runs the migration's steps. Set the result to true after each change of a topic.
func (m *Node) Follow(b *groups.Replica, reg *registrar.Registrar) *atomic.Bool {
	changed := new(atomic.Bool)
	a := &migrate.Announcer{Registry: m.Registry, Catalog: b.Svc.Admin, Member: reg.Member, Left: reg.Refresh, Log: m.Groups.Log}
	stop := rpc.Repeat(announceInterval, func(time.Time) {
		m.Rejected.Follow(m.Registry.Current())
		a.Update(changed.Swap(false))
	})
	b.Stops.Add(func(context.Context) error { stop(); a.Close(); return nil })
	if b != m.Groups.Meta() {
		return changed
	}
	ctx, cancel := context.WithCancel(context.Background())
	engine, done := m.Engine(), make(chan struct{})
	go func() { defer close(done); engine.Run(ctx) }()
	b.Stops.Add(func(context.Context) error {
		cancel()
		select {
		case <-done:
		case <-time.After(time.Second): // a request to Apache is still waiting for its response
		}
		return nil
	})
	return changed
}

// ApacheNameServers returns the name servers of the cluster that is being migrated, if any.
func (m *Node) ApacheNameServers() []string { return migrate.NameServers(m.Registry.Current()) }

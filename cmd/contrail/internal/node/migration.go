package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

// announceInterval bounds the time until Apache's name servers hear of a new leader.
const announceInterval = 100 * time.Millisecond

const rejectionsTimeout = time.Second

func (n *node) migration() *migrate.Engine {
	meta := n.groups.Meta()
	return &migrate.Engine{Registry: &n.objects, Own: admin.Client{Addr: n.groups.OwnAddr(), By: migrate.Actor},
		Cluster: n.conf.Cluster, NameServers: n.conf.ClientNameServers(meta.Store), Guard: n.guard, Rejections: n.clusterRejections,
		Leads: func() bool { return n.groups.Started.Load() && meta.Svc.Leads() }, Log: n.log}
}

// clusterRejections implements migrate.Engine.Rejections.
func (n *node) clusterRejections() (all migrate.Rejections, unknown []string) {
	meta, others := n.groups.Meta(), n.groups.Others()
	reports := make([]migrate.Rejections, len(others))
	var requests sync.WaitGroup
	for i, p := range others {
		requests.Go(func() {
			reports[i], _ = rejectionsCall.Pooled(&meta.Pool, p.Brokers[meta.Name], rejectionsTimeout, peer.None{}) // a nil report counts as unknown
		})
	}
	all = n.rejectedSends.Recent()
	requests.Wait()
	for i, p := range others {
		if reports[i] == nil {
			unknown = append(unknown, n.conf.Replication.NodeName(p.ID))
		}
		all.Merge(reports[i])
	}
	return all, unknown
}

// followMigration registers a replica with Apache's name servers during a migration, in the role that it has in reg. For
// the meta group, it also runs the migration's steps. Set the result to true after each change of a topic.
func (n *node) followMigration(b *groups.Replica, reg *registrar.Registrar) *atomic.Bool {
	changed := new(atomic.Bool)
	a := &migrate.Announcer{Registry: &n.objects, Catalog: b.Svc.Admin, Member: reg.Member, Left: reg.Refresh, Log: n.log}
	stop := rpc.Repeat(announceInterval, func(time.Time) {
		n.rejectedSends.Follow(n.objects.Current())
		a.Update(changed.Swap(false))
	})
	b.Stops.Add(func(context.Context) error { stop(); a.Close(); return nil })
	if b != n.groups.Meta() {
		return changed
	}
	ctx, cancel := context.WithCancel(context.Background())
	engine, done := n.migration(), make(chan struct{})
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

func (n *node) apacheNameServers() []string { return migrate.NameServers(n.objects.Current()) }

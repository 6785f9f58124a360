package node

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/health"
	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/member"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/replay"
)

// newClusterMember builds the node's part in the changes of its cluster.
func (n *node) newClusterMember() *member.Member {
	return &member.Member{Groups: &n.groups, Reports: &n.reports, Cluster: n.conf.Cluster, OpenReplica: n.openAddedGroup,
		Describe: func() []inspect.BrokerGroup { return n.view.InspectNode().Groups },
		Routes:   func(topic, group string) bool { return n.names == nil || n.names.Routes(topic, group) },
		Closed:   n.wiring.Drop,
		CopyShared: func(addr string) {
			if n.users != nil {
				n.users.FetchRules(addr)
			}
			n.objects.Fetch(addr)
		}}
}

// changeOptions lists the features that the removal of a broker group can cost something, besides those in its own service.
func (n *node) changeOptions() change.Options {
	r := &n.conf.Replication
	return change.Options{Founders: r.InitialMembers(), Preferred: r.Preferred, Reserved: n.conf.ReservedAddresses(),
		CheckName: n.conf.External.CheckPortOf, HasStandby: n.site != nil, Describe: health.Describe, Audit: n.audit.Append,
		FinishTrail: n.wiring.Finish,
		Features: []inspect.Feature{n.site, migrate.Feature(n.objects.Current), replay.Feature(n.objects.Current),
			inspect.FeatureFunc(n.reports.BackupObstacles)}}
}

// openAddedGroup implements member.Member.OpenReplica.
func (n *node) openAddedGroup(ctx context.Context, g topology.Group) (err error) {
	b, err := n.newMember(g.Name, g.Addrs[n.groups.Self])
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			n.groups.RouteRaftMessages(n.groups.All())
			stopping, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
			defer cancel()
			_ = b.Stops.Stop(stopping)
		}
	}()
	if err := n.openMember(ctx, b, g.InitialMembers); err != nil {
		return err
	}
	n.groups.RouteRaftMessages(append(slices.Clone(n.groups.All()), b))
	if err := n.startRemoting(b); err != nil {
		return err
	}
	b.Register()
	n.groups.Add(b, n.groups.Topology().Groups...)
	n.wiring.Ship(b)
	return nil
}

// ClusterChange implements remoting.Cluster.
func (n *node) ClusterChange(body []byte) ([]byte, *service.Error) { return n.member.Change(body) }

// clusterTopology returns the nodes, the broker groups and the changes in progress.
func (n *node) clusterTopology() inspect.Cluster {
	c := n.member.Topology()
	health.DescribeChanges(c.Changes)
	if n.groups.Net == nil {
		for i := range c.Groups[0].Members {
			c.Groups[0].Members[i].Addr = n.groups.Mapping.Apply(n.groups.Meta().Advertised)
		}
	}
	return c
}

// missingRoutes returns why the routes of a node that has just started are incomplete, or "".
func (n *node) missingRoutes() string {
	if !n.conf.Is(config.RoleBroker) {
		return ""
	}
	return n.member.MissingRoutes()
}

// drain returns when the node's clients have moved to other nodes, or ctx is done.
func (n *node) drain(ctx context.Context) {
	limits := n.conf.Shutdown
	n.member.Drain(ctx, member.DrainOptions{Waiting: n.extendSystemdTimeout,
		ShutdownLimits: plan.ShutdownLimits{DrainFor: time.Duration(limits.DrainFor), BalancerDelay: time.Duration(limits.BalancerDelay),
			KeepMajorityFor: time.Duration(limits.KeepMajorityFor)},
		OtherClients: func() int {
			if n.grpc == nil {
				return 0
			}
			return n.grpc.ClientConnections()
		},
		CloseExternal: func() {
			if n.closeExternal != nil {
				_ = n.closeExternal() // the final shutdown reports the error
			}
		}})
}

package node

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/alerts/health"
	"github.com/contrailmq/contrail/broker/cluster/fitness"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/tracing/trail"
)

// retentionGrace is how long after its start a node does not report that retention is paused. Every start pauses it
// briefly.
const retentionGrace = 15 * time.Second

// Cluster implements remoting.Cluster.
func (n *node) Cluster() inspect.Cluster {
	c, now := n.clusterTopology(), time.Now()
	if !n.groups.Started.Load() {
		return c
	}
	c.Health = &inspect.ClusterHealth{Nodes: n.reports.Nodes(now), Site: n.site.Status()}
	c.Health.Retention, _ = n.retention.Stored() // retention.Manager logs the error
	health.Assess(&c, n.alerts.Current(), now)
	return c
}

// ownStatus returns this node's status, or nil while the node is starting.
func (n *node) ownStatus() *inspect.NodeStatus {
	if !n.groups.Started.Load() {
		return nil
	}
	in := n.view.InspectNode()
	s := &inspect.NodeStatus{StartedAt: in.StartedAt, DiskTotal: in.DiskTotal, DiskFree: in.DiskFree,
		LogBytes: in.LogBytes, LogSince: in.LogSince, Stopped: in.Stopped, Unfit: in.Unfit, StoreFailure: in.StoreFailure,
		MissingMessages: in.MissingMessages, DeletedEarly: in.DeletedEarly, DeletionWait: in.DeletionWait,
		Certificates: n.certs.Status(), Backups: n.backups.Last(), Retention: n.retention.Status(), Keys: n.keys.Status()}
	n.member.DescribeLife(s)
	n.groups.DescribeDisk(s)
	usable := n.takesExternalClients()
	for _, g := range in.Groups {
		if g.Leader != 0 && usable {
			s.ExternalLeaders++
		}
		if g.Repairing {
			s.Repairing = append(s.Repairing, g.Name)
		}
		switch g.Unfit {
		case shard.UnfitClock:
			s.ClockError = in.ClockJump
		case shard.UnfitIncomplete:
			s.ShorterLogs = append(s.ShorterLogs, g.Name)
		}
	}
	s.Retention.Paused = s.Retention.Paused && in.Now-in.StartedAt > retentionGrace.Milliseconds()
	if n.trail == nil {
		return s
	}
	t := n.trail.Health()
	s.Trail = &inspect.NodeTrail{Up: t.StoreUp && t.Stopped == "", Text: cmp.Or(t.Stopped, t.StoreText),
		LagMicros: t.LagMicros, NotRecorded: t.RowsNotRecorded}
	for _, replica := range t.Replicas {
		if replica.State == trail.ReplicaDown {
			s.Trail.ReplicasDown = append(s.Trail.ReplicasDown, replica.Node)
		}
		if r := &n.conf.Replication; replica.Node == r.NodeName(r.ID) {
			s.Trail.Replica = replica.State
		}
	}
	return s
}

// unready returns why this node should get no new clients, whatever the state of its replicas, or "".
func (n *node) unready() string {
	switch {
	case n.member.Stopping():
		return "this node is stopping"
	case n.definitions.Pending.Load():
		return "the topics and groups of definitionsFile are being created"
	}
	return n.missingRoutes()
}

// takesExternalClients reports whether this node can take over the external clients of other nodes.
func (n *node) takesExternalClients() bool {
	return n.gateway.Load() != nil && n.unready() == "" && !n.externalFull()
}

// externalFull reports whether the external ports turn away new clients. The node is fit all the same.
func (n *node) externalFull() bool {
	stats := n.externalStats()
	return stats != nil && (stats.Full() || n.memory.RejectsExternal())
}

// Flow implements remoting.Cluster.
func (n *node) Flow() inspect.NodeFlow { return n.reports.Own() }

// BackupEnded implements remoting.Cluster.
func (n *node) BackupEnded(report inspect.Backups) error { return n.backups.Update(report) }

// watchFitness starts to check whether this node can work.
func (n *node) watchFitness() {
	o := fitness.Options{Groups: &n.groups, Memory: n.memory, Nodes: n.member.Nodes, Stopping: n.member.Stopping}
	o.PortFull = func() bool { return n.names != nil && n.names.Stats().Full() || n.grpc != nil && n.grpc.Full() }
	if n.grpc != nil {
		o.SetServing = n.grpc.SetServing
	}
	n.stops.AddFunc(fitness.Watch(o))
}

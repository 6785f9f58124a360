package node

import (
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// routesWait limits how long after its start a node is unready because of its routes. A broker group that is down must
// not keep the node from serving the others.
const routesWait = 15 * time.Second

// missingRoutes returns why the routes of a node that has just started are incomplete, or "". A client keeps an
// incomplete route for 30 s.
func (n *node) missingRoutes() string {
	replicated := n.conf.Replication.On() && n.conf.Is(config.RoleBroker)
	if !replicated || n.groups.Topo.Routed.Load() || n.site.Standby() {
		return ""
	}
	started := n.groups.Topo.Started.Load()
	if started == nil {
		return "this node is still opening its broker groups"
	}
	if missing := n.findMissingRoute(); missing != "" && time.Since(*started) < routesWait {
		return missing
	}
	n.groups.Topo.Routed.Store(true)
	return ""
}

func (n *node) findMissingRoute() string {
	if !n.groups.HasVoter(n.groups.Meta()) && !n.groups.Topo.Fetched.Load() {
		return "this node has not learned the cluster's broker groups yet"
	}
	for _, g := range n.groups.Topology().Groups {
		if _, failed := n.groups.Topo.Failed.Load(g.Name); g.Done && !failed && n.groups.Find(g.Name) == nil {
			return "broker group " + g.Name + " is not in this node's routes yet"
		}
	}
	for _, b := range n.groups.All() {
		g, added := n.groups.Topology().Group(b.Name)
		if beingAdded := added && !g.Done; !beingAdded && !n.routes(b) {
			return "broker group " + b.Name + " is not in this node's routes yet"
		}
	}
	return ""
}

// routes reports whether b's group is in the routes of the topics through which clients create topics and send replies.
// gRPC routes come from the catalog, and remoting routes from the name server.
func (n *node) routes(b *groups.Replica) bool {
	known := b.Catalog()
	for _, topic := range []string{service.DefaultTopic, n.conf.Cluster, n.conf.Cluster + "_REPLY_TOPIC"} {
		if _, ok := known.Topic(topic); !ok || n.names != nil && !n.names.Routes(topic, b.Name) {
			return false
		}
	}
	return true
}

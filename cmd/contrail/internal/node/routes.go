package node

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/broker/service"
)

// routesWait limits how long after its start a node is unready because of its routes. A broker group that is down must
// not keep the node from serving the others.
const routesWait = 15 * time.Second

// missingRoutes returns why the routes of a node that has just started are incomplete, or "". A client keeps an
// incomplete route for 30 s.
func (n *node) missingRoutes() string {
	all := n.brokers.all()
	if n.members == nil || n.site.Standby() || time.Since(n.metaBroker().opened) > routesWait {
		return ""
	}
	if !n.hasVoter(n.metaBroker()) && !n.topo.Fetched.Load() {
		return "this node has not learned the cluster's broker groups yet"
	}
	for _, g := range n.topology().Groups {
		if _, failed := n.topo.Failed.Load(g.Name); g.Done && !failed && n.brokers.find(g.Name) == nil {
			return "broker group " + g.Name + " is not in this node's routes yet"
		}
	}
	for _, b := range all {
		g, added := n.topology().Group(b.name)
		if beingAdded := added && !g.Done; !beingAdded && !b.routed.Load() && !n.routes(b) {
			return "broker group " + b.name + " is not in this node's routes yet"
		}
		b.routed.Store(true)
	}
	return ""
}

// routes reports whether b's group is in the routes of the topics through which clients create topics and send replies.
// gRPC routes come from the catalog, and remoting routes from the name server.
func (n *node) routes(b *broker) bool {
	known := cmp.Or(b.copiedCatalog(), b.svc.Shard().Catalog())
	for _, topic := range []string{service.DefaultTopic, n.conf.Cluster, n.conf.Cluster + "_REPLY_TOPIC"} {
		if _, ok := known.Topic(topic); !ok || n.names != nil && !n.names.Routes(topic, b.name) {
			return false
		}
	}
	return true
}

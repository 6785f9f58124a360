package member

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// routesWait limits how long after its start a node is unready because of its routes. A broker group that is down must
// not keep the node from serving the others.
const routesWait = 15 * time.Second

// MissingRoutes returns why the routes of a node that has just started are incomplete, or "". A client keeps an
// incomplete route for 30 s. Call it only on a node with the broker role.
func (m *Member) MissingRoutes() string {
	if m.complete.Load() || m.Groups.Site.Standby() {
		return ""
	}
	if !m.Groups.Replicated() {
		return m.missingOwnRoute()
	}
	opened := m.opened.Load()
	if opened == nil {
		return "this node is still opening its broker groups"
	}
	if missing := m.findMissingRoute(); missing != "" && time.Since(*opened) < routesWait {
		return missing
	}
	m.complete.Store(true)
	return ""
}

// missingOwnRoute implements MissingRoutes for a single node, whose name server listens while the broker is still recovering its log.
func (m *Member) missingOwnRoute() string {
	isRouted := func(b *groups.Replica) bool { return m.Routes(m.Cluster, b.Name) }
	if m.Groups.Started.Load() || slices.ContainsFunc(m.Groups.All(), isRouted) {
		return ""
	}
	return "this node is still opening its log"
}

func (m *Member) findMissingRoute() string {
	set := m.Groups
	if !set.HasVoter(set.Meta()) && !set.Topo.Fetched.Load() {
		return "this node has not learned the cluster's broker groups yet"
	}
	for _, g := range set.Topology().Groups {
		if _, failed := set.Topo.Failed.Load(g.Name); g.Done && !failed && set.Find(g.Name) == nil {
			return "broker group " + g.Name + " is not in this node's routes yet"
		}
	}
	for _, b := range set.All() {
		g, added := set.Topology().Group(b.Name)
		if beingAdded := added && !g.Done; !beingAdded && !m.routes(b) {
			return "broker group " + b.Name + " is not in this node's routes yet"
		}
	}
	return ""
}

// routes reports whether b's group is in the routes of the topics through which clients create topics and send replies.
// gRPC routes come from the catalog, and remoting routes from the name server.
func (m *Member) routes(b *groups.Replica) bool {
	known := b.Catalog()
	for _, topic := range []string{service.DefaultTopic, m.Cluster, m.Cluster + "_REPLY_TOPIC"} {
		if _, ok := known.Topic(topic); !ok || !m.Routes(topic, b.Name) {
			return false
		}
	}
	return true
}

// RoutedTopics implements registrar.Topics. The topics of a retired broker group are read-only in its routes.
type RoutedTopics struct{ Svc *service.Service }

// Topics implements registrar.Topics.
func (r RoutedTopics) Topics() []catalog.Topic {
	all := r.Svc.Admin.Topics()
	for i := range all {
		all[i] = r.routed(all[i])
	}
	return all
}

// Topic implements registrar.Topics.
func (r RoutedTopics) Topic(name string) (catalog.Topic, bool) {
	t, ok := r.Svc.Admin.Topic(name)
	return r.routed(t), ok
}

func (r RoutedTopics) routed(t catalog.Topic) catalog.Topic {
	if r.Svc.Members.Retired.Load() {
		t.Perm &^= catalog.PermWrite
	}
	return t
}

package migrate

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// A session holds the connections to both clusters for one piece of work.
type session struct {
	*Engine
	ctx         context.Context
	src         source
	registered  namesrv.ClusterInfo
	nameServers []*server
	old, own    []*server
	groups      []inspect.BrokerGroup // parallel to own
	advertised  inspect.Cluster       // with the addresses that are registered at name servers
	// reopening is set for work that lets a topic take sends again, which must not wait for unrelated servers.
	reopening bool
	// resuming is set for a join that undoes a leave. The Apache brokers may have been stopped by then.
	resuming bool
	// live holds the consumer groups that were found running on Apache; see recordLive.
	live map[string]bool
}

// connect finds the masters of both clusters, and adds new Apache brokers to s.src.
func (s *session) connect() (err error) {
	var as wire.Identity
	if s.src.AccessKey != "" {
		secret, err := s.Registry.Unseal(registry.MigrationName, s.src.Secret)
		if err != nil {
			return blocker("denied", "error", err.Error())
		}
		as = wire.Credentials{AccessKey: s.src.AccessKey, SecretKey: secret}
	}
	apache := func(name, addr string) *server {
		return &server{ctx: s.ctx, name: name, client: rpc.Client{Addr: addr, Timeout: requestTimeout, As: as}, hasSecrets: as != nil}
	}
	if s.advertised, err = s.Own.Cluster(); err != nil {
		return err
	}
	if s.groups, err = s.Own.Groups(nil); err != nil {
		return err
	}
	for _, g := range s.groups {
		b := &server{ctx: s.ctx, name: g.Name}
		if i := slices.IndexFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == g.Leader }); i >= 0 {
			b.client = admin.BrokerAt(g.Members[i].Addr, requestTimeout)
		}
		s.own = append(s.own, b)
	}
	for _, addr := range admin.Addresses(s.src.NameServers) {
		n := apache(addr, addr)
		switch err = s.readBrokers(n); {
		case err == nil:
			s.nameServers = append(s.nameServers, n)
		case errors.As(err, new(*admin.BrokerError)):
			n.close()
			return blocker("not-a-name-server", "server", addr, "error", err.Error())
		case !s.reopening:
			return err
		}
	}
	if len(s.nameServers) == 0 {
		return err
	}
	clusters := map[string][]string{}
	for name, b := range s.registered.Brokers {
		if !s.isOwn(b) {
			clusters[b.Cluster] = append(clusters[b.Cluster], name)
		}
	}
	if stored, _ := loadSource(s.Registry.Current()); len(clusters) == 0 && stored.NameServers != s.src.NameServers && !s.resuming {
		return blocker("no-brokers", "servers", s.src.NameServers)
	}
	if s.src.Cluster == "" && len(clusters) == 1 {
		s.src.Cluster = names(clusters)[0]
	}
	s.src.Brokers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.src.Brokers, clusters[s.src.Cluster]))))
	gone := s.resuming && (s.src.Cluster != "" || len(clusters) == 0)
	if len(s.src.Brokers) == 0 && !s.Registry.Current().Migrating() && !gone {
		return blocker("choose-cluster", "clusters", list(names(clusters)))
	}
	for _, name := range s.src.Brokers {
		s.old = append(s.old, apache(name, s.registered.Brokers[name].Addrs["0"]))
	}
	return nil
}

// registrationWait covers the ten seconds after which a new Apache broker registers for the second time.
const registrationWait = 15 * time.Second

// readBrokers adds a name server's brokers to s.registered. A broker that has just started can miss its first registration, and
// is then listed without any address. That is worth waiting for before a join, which needs all of them.
func (s *session) readBrokers(n *server) error {
	starting := func(b namesrv.BrokerData) bool { return len(b.Addrs) == 0 }
	for until := time.Now().Add(registrationWait); ; {
		err := n.get(&s.registered, wire.ClusterInfo)
		if err != nil || s.Registry.Current().Migrating() || !slices.ContainsFunc(slices.Collect(maps.Values(s.registered.Brokers)), starting) ||
			time.Now().After(until) || !sleep(s.ctx, tick) {
			return err
		}
	}
}

// isOwn reports whether a registered broker is one of this cluster's broker groups.
func (s *session) isOwn(b namesrv.BrokerData) bool {
	for _, g := range s.advertised.Groups {
		for _, addr := range b.Addrs {
			if slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool { return m.Addr == addr }) {
				return true
			}
		}
	}
	return false
}

func (s *session) close() {
	for _, b := range slices.Concat(s.nameServers, s.old, s.own) {
		b.close()
	}
}

func loadTopics(brokers ...[]*server) error {
	for _, b := range slices.Concat(brokers...) {
		if err := b.loadTopics(); err != nil {
			return err
		}
	}
	return nil
}

// loadTopicsFor loads the topics of all brokers. With s.reopening, it needs only the Apache brokers on which one of the
// named topics was closed, and leaves out the others if they fail.
func (s *session) loadTopicsFor(topics ...string) (failed error) {
	if !s.reopening {
		return loadTopics(s.old, s.own)
	}
	for _, b := range s.own {
		_ = b.loadTopics()
	}
	s.old = slices.DeleteFunc(s.old, func(b *server) bool {
		err := b.loadTopics()
		for _, name := range topics {
			if _, closed := s.Registry.Current().Get(kindUndo, undoName(name, b.name)); closed && err != nil {
				failed = err
			}
		}
		return err != nil
	})
	return failed
}

// holders returns the brokers that have a topic.
func holders(brokers []*server, topic string) []*server {
	return slices.DeleteFunc(slices.Clone(brokers), func(b *server) bool { return b.topics[topic].Name == "" })
}

// settings returns the topics and consumer groups that applications have on some brokers.
func settings(brokers ...*server) (admin.Settings, error) {
	all := admin.NewSettings()
	for _, b := range brokers {
		if err := all.Add(b.name, b.request); err != nil {
			return all, err
		}
	}
	for name := range all.Topics {
		// Apache's proxy creates the second one for itself.
		if strings.HasPrefix(name, catalog.SystemPrefix) || name == "DefaultHeartBeatSyncerTopic" {
			delete(all.Topics, name)
		}
	}
	delete(all.Groups, "CID_DefaultHeartBeatSyncerTopic")
	return all, nil
}

// original returns a topic's settings on an Apache broker, with the permission that it had before the migration.
func (s *session) original(b *server, name string) catalog.Topic {
	t := b.topics[name]
	if u, version := load[undo](s.Registry.Current(), kindUndo, undoName(name, b.name)); version != 0 {
		t.Perm = u.Before.Perm
	}
	return t
}

// senders returns the Apache brokers that took a topic's sends before the migration, and their number of queues.
func (s *session) senders(name string) (brokers []*server, queues int32) {
	for _, b := range s.old {
		if t := s.original(b, name); t.TakesSends() {
			brokers, queues = append(brokers, b), queues+t.WriteQueues
		}
	}
	return brokers, queues
}

// writableOn returns the Apache brokers that take a topic's sends now.
func (s *session) writableOn(topic string) (brokers []string) {
	for _, b := range s.old {
		if b.topics[topic].TakesSends() {
			brokers = append(brokers, b.name)
		}
	}
	return brokers
}

// remember records how to undo a change to a topic on an Apache broker, unless that is recorded already.
func (s *session) remember(b *server, topic string) error {
	if _, ok := s.Registry.Current().Get(kindUndo, undoName(topic, b.name)); ok {
		return nil
	}
	return s.save(s.ctx, Actor, edit(kindUndo, undoName(topic, b.name), 0, undo{b.client.Addr, b.topics[topic]}))
}

// restore undoes the change to a topic on an Apache broker, and deletes its record.
func (s *session) restore(b *server, topic string) error {
	t := s.original(b, topic)
	if err := b.setPerm(t, t.Perm); err != nil {
		return err
	}
	return s.save(s.ctx, Actor, registry.Edit{Kind: kindUndo, Name: undoName(topic, b.name)})
}

// route returns a topic's route on the first name server. It is empty if there is none.
func (s *session) route(topic string) (route namesrv.Route, err error) {
	if err = s.nameServers[0].get(&route, wire.RouteInfo, "topic", topic); rejected(err, service.CodeTopicNotExist) {
		err = nil
	}
	return route, err
}

// thirdCluster returns a cluster in a route that is neither the migration's source nor this one, or "".
func (s *session) thirdCluster(route *namesrv.Route) string {
	for _, b := range route.Brokers {
		if b.Cluster != s.src.Cluster && !s.isOwn(b) {
			return b.Cluster
		}
	}
	return ""
}

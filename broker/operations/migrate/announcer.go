package migrate

import (
	"log/slog"
	"reflect"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// An Announcer keeps one replica registered with Apache's name servers during a migration. It registers the topics with
// the permissions that the migration has reached. The broker itself accepts every send, so a producer with an old route
// does not fail.
type Announcer struct {
	Registry Registry
	Catalog  registrar.Topics
	Member   func() namesrv.Member
	// Left is called after the replica has unregistered. By then, the addresses may lead to this cluster's own name servers.
	Left func()
	Log  *slog.Logger

	registrars map[string]*registrar.Registrar // by name server
	state      *registry.State
	announced  []catalog.Topic
}

// NameServers returns Apache's name servers, or nothing if there is no migration.
func NameServers(s *registry.State) []string {
	src, _ := loadSource(s)
	return admin.Addresses(src.NameServers)
}

// Update follows the migration's state and the replica's role. Call it several times a second, and not concurrently with
// itself or Close.
func (a *Announcer) Update(topicsChanged bool) {
	state := a.Registry.Current()
	if state.Err() == nil {
		a.registerWith(NameServers(state))
	}
	if len(a.registrars) == 0 {
		return
	}
	m := a.Member()
	for _, r := range a.registrars {
		r.SetID(m.ID, m.Term)
	}
	if topicsChanged || !state.Same(a.state, registry.KindMigration, kindTopic) {
		a.state = state
		if topics := a.Topics(); !reflect.DeepEqual(topics, a.announced) {
			a.announced = topics
			for _, r := range a.registrars {
				r.Refresh()
			}
		}
	}
}

// registerWith changes the name servers, without interrupting the routes of those that stay.
func (a *Announcer) registerWith(servers []string) {
	for addr, r := range a.registrars {
		if !slices.Contains(servers, addr) {
			r.Close()
			delete(a.registrars, addr)
			a.Left()
		}
	}
	for _, addr := range servers {
		if a.registrars == nil {
			a.registrars = map[string]*registrar.Registrar{}
		}
		if a.registrars[addr] == nil {
			a.registrars[addr] = registrar.Start(a.Member(), []registrar.NameServer{registrar.NewApache(addr)}, a, a.Log)
		}
	}
}

// Close unregisters the replica.
func (a *Announcer) Close() { a.registerWith(nil) }

// Topics implements registrar.Topics.
func (a *Announcer) Topics() (all []catalog.Topic) {
	state, m := a.Registry.Current(), a.Member()
	src, _ := loadSource(state)
	for _, c := range a.Catalog.Topics() {
		t, _ := load[topic](state, kindTopic, c.Name)
		_, ofGroup := message.OwnerOf(c.Name)
		if t.Listed {
			all = append(all, t.announced(m.Broker, c))
		} else if src.Finished || ofGroup || c.Name == m.Broker || c.Name == m.Cluster || c.Name == m.Cluster+"_REPLY_TOPIC" {
			all = append(all, c)
		}
	}
	for _, o := range state.List(kindTopic) { // a name server keeps a deleted topic that is merely left out
		if _, exists := a.Catalog.Topic(o.Name); !exists {
			if t, _ := load[topic](state, kindTopic, o.Name); t.Listed {
				all = append(all, catalog.NewTopic(o.Name, 0))
			}
		}
	}
	slices.SortFunc(all, func(a, b catalog.Topic) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Topic implements registrar.Topics.
func (a *Announcer) Topic(name string) (catalog.Topic, bool) {
	for _, t := range a.Topics() {
		if t.Name == name {
			return t, true
		}
	}
	return catalog.Topic{}, false
}

// announced returns a broker group's settings of the topic as Apache's name servers should see them.
func (t *topic) announced(group string, c catalog.Topic) catalog.Topic {
	if !t.Open || t.Limits != nil && t.Limits[group] == 0 || t.Ordered && group != t.Home {
		c.Perm &^= catalog.PermWrite
	} else if t.Limits != nil {
		c.WriteQueues = min(c.WriteQueues, t.Limits[group])
	}
	return c
}

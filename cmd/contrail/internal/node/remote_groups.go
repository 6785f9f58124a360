package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A cluster may have more nodes than a broker group has replicas, and raft messages reach only the replicas. A node
// without a replica learns the leader from the reports that all nodes exchange every second, and copies the
// topic and consumer group settings from that leader. That is enough to route clients and forward their requests.
// group_reads.go reads everything else from the replicas.

const (
	leaderReportTTL = 5 * reportInterval // how long a leader's report remains valid
	catalogTimeout  = 10 * time.Second
	confirmTimeout  = time.Second // a send may be waiting
)

// leaderReports holds the latest report from the leader of each broker group that another node leads.
type leaderReports struct {
	mu      sync.RWMutex
	byGroup map[string]leaderReport
}

type leaderReport struct {
	inspect.LedGroup
	at time.Time
}

func (r *leaderReports) add(led []inspect.LedGroup, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byGroup == nil {
		r.byGroup = map[string]leaderReport{}
	}
	for _, g := range led {
		if old := r.byGroup[g.Name]; g.Term >= old.Term || now.Sub(old.at) > leaderReportTTL {
			r.byGroup[g.Name] = leaderReport{g, now}
		}
	}
}

// ledGroups returns the broker groups that this node leads.
func (n *node) ledGroups() (led []inspect.LedGroup) {
	for _, b := range n.brokers.all() {
		if b.svc.Leads() {
			led = append(led, inspect.LedGroup{BrokerGroup: b.svc.Inspect.BrokerGroup(), Catalog: b.svc.Catalog()})
		}
	}
	return led
}

// remoteGroup returns the leader's last report about b's group. The boolean is true if that report shows that this
// node holds no replica of the group. The result's Leader is 0 if the report is stale.
func (n *node) remoteGroup(b *broker) (inspect.LedGroup, bool) {
	n.leaders.mu.RLock()
	r, ok := n.leaders.byGroup[b.name]
	n.leaders.mu.RUnlock()
	// A removed replica still remembers its last leader, so the local state overrides the report only if its term is
	// newer.
	if b.svc.Leads() || b.svc.Leader() != 0 && b.svc.Term() > r.Term {
		return inspect.LedGroup{}, false
	}
	if time.Since(r.at) > leaderReportTTL {
		r.Leader, r.NoLeaderSince = 0, r.at.UnixMilli()
	}
	return r.LedGroup, ok && !r.HasReplicaOn(n.conf.Replication.ID)
}

// groupState returns the leader and the replicas of b's group, whether or not this node holds one of them.
func (n *node) groupState(b *broker) inspect.BrokerGroup {
	if g, ok := n.remoteGroup(b); ok {
		g.Elsewhere = true
		return g.BrokerGroup
	}
	return b.svc.Inspect.BrokerGroup()
}

// leader returns the node that leads b's group, or 0 if none is known.
func (n *node) leader(b *broker) uint64 {
	if g, ok := n.remoteGroup(b); ok {
		return g.Leader
	}
	return b.svc.Leader()
}

// catalogCopy holds the topic and consumer group settings that were copied from a broker group's leader.
type catalogCopy struct {
	state         *catalog.State
	term, version uint64
}

// copiedCatalog returns the settings of b's group if this node holds no replica of it, and otherwise nil.
func (b *broker) copiedCatalog() *catalog.State {
	if c := b.catalogCopy.Load(); c != nil {
		return c.state
	}
	return nil
}

// followCatalogs keeps the copied settings current until the node stops.
func (n *node) followCatalogs() {
	if n.members == nil {
		return
	}
	stop := rpc.Repeat(reportInterval, func(time.Time) {
		for _, b := range n.brokers.all() {
			g, ok := n.remoteGroup(b)
			switch old := b.catalogCopy.Load(); {
			case !ok:
				b.catalogCopy.Store(nil)
			case g.Leader != 0 && (old == nil || old.term != g.Term || old.version != g.Catalog):
				state, err := fetchCatalog(n.memberAddr(b.name, g.Leader))
				if err != nil {
					n.log.Warn("cannot copy the settings of a broker group", "broker", b.name, "err", err)
					continue
				}
				b.catalogCopy.Store(&catalogCopy{state, g.Term, g.Catalog})
			}
		}
	})
	stopProbes := rpc.Repeat(reportInterval, func(time.Time) { n.probeRemoteGroups() })
	n.onStop(func(context.Context) error {
		go stop() // do not delay shutdown for an unresponsive leader
		go stopProbes()
		return nil
	})
}

func fetchCatalog(addr string) (*catalog.State, error) {
	var all struct {
		Topics map[string]catalog.Topic `json:"topicConfigTable"`
		Groups map[string]catalog.Group `json:"subscriptionGroupTable"`
	}
	var err error
	request := admin.Request(func(code int32, fields ...rpc.Field) ([]byte, error) {
		return admin.DoWith(admin.BrokerAt(addr, catalogTimeout), code, nil, fields...)
	})
	for _, code := range []int32{wire.AllTopicConfig, wire.AllGroupConfig} {
		err = errors.Join(err, request.Pages(code, func(body []byte) error { return json.Unmarshal(body, &all) }))
	}
	var topics []catalog.Entry
	for _, t := range all.Topics {
		topics = append(topics, catalog.Entry{Topic: t})
	}
	state := catalog.NewState()
	state.Restore(topics, slices.Collect(maps.Values(all.Groups)), nil)
	return state, err
}

var (
	_ service.SiblingCatalogs = siblings{}
	_ service.SiblingLeaders  = siblings{}
)

// Catalogs implements service.SiblingCatalogs.
func (s siblings) Catalogs() (all []*catalog.State) {
	for _, b := range s.n.brokers.all() {
		if b.name != s.name {
			all = append(all, cmp.Or(b.copiedCatalog(), b.svc.Shard().Catalog()))
		}
	}
	return all
}

// ConfirmTopic implements service.SiblingLeaders.
func (s siblings) ConfirmTopic(name string) (confirmed, unconfirmed []catalog.Topic) {
	brokers := s.n.brokers.all()
	confirmed, unconfirmed = make([]catalog.Topic, len(brokers)), make([]catalog.Topic, len(brokers))
	var asked sync.WaitGroup
	for i, b := range brokers {
		if e, ok := cmp.Or(b.copiedCatalog(), b.svc.Shard().Catalog()).Topic(name); ok && b.name != s.name {
			asked.Go(func() {
				if t, err := s.n.leaderTopic(b, name); err != nil {
					unconfirmed[i] = e.Topic
				} else {
					confirmed[i] = t
				}
			})
		}
	}
	asked.Wait()
	absent := func(t catalog.Topic) bool { return t.Name == "" }
	return slices.DeleteFunc(confirmed, absent), slices.DeleteFunc(unconfirmed, absent)
}

// leaderTopic returns a topic's settings from the leader of b's group. The name is empty if there is no such topic.
func (n *node) leaderTopic(b *broker, name string) (t catalog.Topic, err error) {
	if b.svc.Leads() {
		ctx, stop := context.WithTimeout(context.Background(), confirmTimeout)
		defer stop()
		err = b.svc.Shard().Barrier(ctx)
		t, _ = b.svc.Admin.Topic(name)
		return t, err
	}
	leader := n.leader(b)
	if leader == 0 || !n.conf.Replication.On() {
		return t, errors.New("the broker group has no leader")
	}
	body, err := admin.DoWith(admin.BrokerAt(n.memberAddr(b.name, leader), confirmTimeout), wire.TopicConfig, nil,
		rpc.Field{Name: "topic", Value: name})
	if e, ok := errors.AsType[*admin.BrokerError](err); ok && e.Code == service.CodeTopicNotExist {
		return t, nil
	}
	if err == nil {
		err = json.Unmarshal(body, &t)
	}
	return t, err
}

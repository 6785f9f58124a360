package groups

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// siblings implements shard.Siblings for one broker group.
type siblings struct {
	set  *Set
	name string
}

// SiblingsOf returns the other broker groups, as b needs them.
func (s *Set) SiblingsOf(b *Replica) shard.Siblings { return siblings{s, b.Name} }

// Deduplicating implements shard.Siblings. A group whose topics are unknown here, as during a repair, may have any.
func (s siblings) Deduplicating(topic string) (names []string) {
	for _, b := range s.set.All() {
		known := b.Catalog()
		if b.Name != s.name && (known.Deduplicates([]byte(topic)) != nil || known.Count() == 0 || b.Svc.Shard().Status().Repairing) {
			names = append(names, b.Name)
		}
	}
	return names
}

// Send implements shard.Siblings.
func (s siblings) Send(group string, to uint64, kind shard.PeerMessageKind, body []byte) {
	for _, b := range s.set.All() {
		if b.Name != group {
			continue
		}
		if to == 0 {
			to = s.set.Leader(b)
		}
		if self := b.Svc.Shard().Status().ID; to == self {
			b.Svc.Shard().PeerMessage(self, kind, body)
		} else if to != 0 {
			s.set.Net.PeerMessage(group, to, uint8(kind), body)
		}
	}
}

// Catalogs implements service.SiblingCatalogs.
func (s siblings) Catalogs() (all []*catalog.State) {
	for _, b := range s.set.All() {
		if b.Name != s.name {
			all = append(all, b.Catalog())
		}
	}
	return all
}

// ConfirmTopic implements service.SiblingLeaders.
func (s siblings) ConfirmTopic(name string) (confirmed, unconfirmed []catalog.Topic) {
	brokers := s.set.All()
	confirmed, unconfirmed = make([]catalog.Topic, len(brokers)), make([]catalog.Topic, len(brokers))
	var asked sync.WaitGroup
	for i, b := range brokers {
		if e, ok := b.Catalog().Topic(name); ok && b.Name != s.name {
			asked.Go(func() {
				if t, err := s.set.leaderTopic(b, name); err != nil {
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

// Names implements service.SiblingTopics.
func (s siblings) Names() (names []string) {
	for _, b := range s.set.All() {
		if b.Name != s.name {
			names = append(names, b.Name)
		}
	}
	return names
}

// EnsureTopic implements service.SiblingTopics.
func (s siblings) EnsureTopic(broker string, t catalog.Topic) error {
	b := s.set.Find(broker)
	if _, retired := s.set.Topology().Retired[broker]; retired || b == nil {
		return nil
	}
	if old, err := s.set.leaderTopic(b, t.Name); err != nil || old.Name != "" {
		return err
	}
	leader := inspect.BrokerMember{ID: s.set.Leader(b)}
	leader.Addr = s.set.Addr(broker, leader.ID)
	to := inspect.BrokerGroup{Name: broker, Leader: leader.ID, Members: []inspect.BrokerMember{leader}}
	return admin.PutTopic(&to, t, admin.Queues{Force: true}, rpc.Field{Name: "by", Value: "a first send to " + s.name})
}

// OrderRisks implements service.SiblingOrder.
func (s siblings) OrderRisks(topic string) []inspect.OrderRisk {
	hasTopic := func(b *Replica) bool { _, ok := b.Catalog().Topic(topic); return ok }
	if !slices.ContainsFunc(s.set.All(), hasTopic) {
		return nil
	}
	return s.set.OrderRisks(topic)
}

// TakeSends implements service.SiblingOrder.
func (s siblings) TakeSends(topic string) bool {
	return slices.ContainsFunc(s.set.All(), func(b *Replica) bool {
		e, _ := b.Catalog().Topic(topic)
		return b.Name != s.name && e.TakesSends()
	})
}

// OrderRisks returns Service.OrderRisks from each broker group that responds.
func (s *Set) OrderRisks(topics ...string) []inspect.OrderRisk {
	return slices.Concat(ReadOrderRisks.FromAll(s, Args{Topics: topics})...)
}

// MovedKeys returns the obstacles to retiring a broker group, or to undoing that: its topics in which an ordered consumer could
// notice that keys move.
func (s *Set) MovedKeys(group string) (all []inspect.Obstacle) {
	b := s.Find(group)
	if b == nil {
		return nil
	}
	var topics []string
	for _, e := range b.Catalog().Sorted() {
		if _, ofGroup := message.OwnerOf(e.Name); !ofGroup {
			topics = append(topics, e.Name)
		}
	}
	byTopic := map[string][]inspect.OrderRisk{}
	for _, r := range s.OrderRisks(topics...) {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		code, backlog := "ordered-sends", inspect.OrderedBacklog(byTopic[topic])
		if backlog > 0 {
			code = "ordered-backlog"
		}
		all = append(all, inspect.NewObstacle(inspect.Blocks, code, "topic", topic, "messages", backlog))
	}
	return all
}

var (
	_ service.SiblingOrder    = siblings{}
	_ service.SiblingTopics   = siblings{}
	_ service.SiblingCatalogs = siblings{}
	_ service.SiblingLeaders  = siblings{}
)

// leaderTopic returns a topic's settings from the leader of b's group. The name is empty if there is no such topic.
func (s *Set) leaderTopic(b *Replica, name string) (t catalog.Topic, err error) {
	if b.Svc.Leads() {
		ctx, stop := context.WithTimeout(context.Background(), confirmTimeout)
		defer stop()
		err = b.Svc.Shard().Barrier(ctx)
		t, _ = b.Svc.Admin.Topic(name)
		return t, err
	}
	leader := s.Leader(b)
	if leader == 0 || !s.Replicated() {
		return t, errors.New("the broker group has no leader")
	}
	body, err := admin.DoWith(admin.BrokerAt(s.Addr(b.Name, leader), confirmTimeout), wire.TopicConfig, nil,
		rpc.Field{Name: "topic", Value: name})
	if e, ok := errors.AsType[*admin.BrokerError](err); ok && e.Code == service.CodeTopicNotExist {
		return t, nil
	}
	if err == nil {
		err = json.Unmarshal(body, &t)
	}
	return t, err
}

package service

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/message"
)

// beingRemoved reports whether the broker group is frozen for its removal. It then delivers nothing, because no delivery could be
// acknowledged, and the trail may never get its record.
func (s *Service) beingRemoved() bool { return s.Members.Retired.Load() && s.store.Shard.Frozen() }

// Remains returns the facts that verdicts on this broker group's messages will need after its removal.
func (s *Service) Remains(r *inspect.Removal) topology.Remains {
	out := topology.Remains{Broadcasting: s.broadcastingGroups(), Tags: map[string]map[string]string{},
		Unreleased: s.store.Timers.Counts().Pending() > 0 || s.store.Txn.Counts().Open > 0}
	for topic := range r.Stored {
		if tags := s.tagsByGroup(topic, r.Readers[topic], out.Broadcasting); len(tags) > 0 {
			out.Tags[topic] = tags
		}
	}
	for _, e := range s.store.Catalog.All() {
		if _, ofGroup := message.OwnerOf(e.Name); out.Unreleased && !ofGroup && !s.store.IsSystemTopic(e.Name) {
			out.Topics = append(out.Topics, e.Name)
		}
	}
	return out
}

// tagsByGroup returns the subscriptions by which the obstacles have left out some of a topic's messages. readers and broadcasting are
// consumer groups that may have no offset here.
func (s *Service) tagsByGroup(topic string, readers, broadcasting []string) map[string]string {
	e, exists := s.store.Catalog.Topic(topic)
	if !exists {
		return nil
	}
	tags, queues := map[string]string{}, s.store.TopicQueues(e).Queues()
	for _, name := range slices.Concat(readers, s.Inspect.TopicGroups(topic), s.havePulled(broadcasting, &e)) {
		g, _ := s.store.Membership().Group(name)
		g.Name = name // it is empty if no consumer has sent a heartbeat
		if f := s.sieveOf(&g, topic, queues).filter; f != nil {
			tags[name] = f.Tags()
		}
	}
	return tags
}

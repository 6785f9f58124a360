package service

import (
	"context"
	"maps"
	"strings"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// This file lets topics and consumer groups appear as clients use them; see Options.CreateOnLookup. A failure is only logged, because
// the client's request then fails as it does without that option.

const (
	typeMixed    = "MIXED"
	lookupQueues = 4 // as many as a remoting producer asks for when it creates a topic
)

// CreateOnLookup creates a missing topic for whose route a client has asked.
func (s *Admin) CreateOnLookup(ctx context.Context, name string) {
	if !s.store.Opts.CreateOnLookup || s.store.IsSystemTopic(name) || CheckTopicName(name) != nil {
		return
	}
	defer s.lockTopic(name)()
	if _, exists := s.store.Catalog.Topic(name); exists {
		return
	}
	// A consumer asks for its retry topic before its first heartbeat creates it, and would ask again only after 30 s.
	t, ofGroup := s.groupTopicDefaults(name)
	if !ofGroup {
		t = catalog.NewTopic(name, lookupQueues)
		t.Attributes = map[string]string{catalog.MessageType: typeMixed}
	}
	s.logFirstUse(name, s.putTopicLocked(ctx, t))
}

// HasOpenType reports whether a topic may still become a lite or a priority topic, which store their messages differently from a
// mixed one.
func (s *Admin) HasOpenType(name string) bool {
	e, exists := s.store.Catalog.Topic(name)
	if !s.store.Opts.CreateOnLookup || !exists || !strings.EqualFold(e.Attributes[catalog.MessageType], typeMixed) {
		return false
	}
	for id := range max(e.ReadQueues, e.WriteQueues) {
		if _, stored, _ := s.store.TopicQueues(e).Queue(id).Bounds(); stored > 0 {
			return false
		}
	}
	return true
}

// SettleType sets an open type to that of the topic's first use.
func (s *Admin) SettleType(ctx context.Context, name, messageType string) {
	if !s.HasOpenType(name) {
		return
	}
	t, _ := s.Topic(name)
	t.Attributes = maps.Clone(t.Attributes)
	t.Attributes[catalog.MessageType] = messageType
	if messageType == catalog.TypePriority { // each queue is one priority
		t.ReadQueues, t.WriteQueues = defaultQueues, defaultQueues
	}
	s.logFirstUse(name, s.PutTopic(ctx, t))
}

// BindOnFirstUse creates the group of a lite consumer, bound to the parent topic that the consumer names.
func (s *Admin) BindOnFirstUse(ctx context.Context, group, parent string) {
	if _, exists := s.Group(group); exists || !s.store.Opts.CreateOnLookup {
		return
	}
	s.SettleType(ctx, parent, catalog.TypeLite)
	g := catalog.NewGroup(group)
	g.ConsumeMessageOrderly = true // lite topics are always consumed in order
	g.Attributes = map[string]string{lite.BindTopic: parent}
	s.logFirstUse(group, s.PutGroup(ctx, g))
}

func (s *Admin) logFirstUse(name string, err *core.Error) {
	if err != nil {
		s.store.Opts.Log.Warn("cannot create a topic or a consumer group on its first use", "name", name, "err", err)
	}
}

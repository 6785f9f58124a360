package groups

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// HasConsumerGroup reports whether any broker group has a consumer group.
func (s *Set) HasConsumerGroup(name string) bool {
	return slices.ContainsFunc(s.All(), func(b *Replica) bool {
		_, ok := b.Catalog().Group(name)
		return ok
	})
}

// IsReadOnly reports whether a topic exists, and no broker group accepts sends to it.
func (s *Set) IsReadOnly(topic string) (readOnly bool) {
	for _, b := range s.All() {
		if t, ok := b.Catalog().Topic(topic); ok {
			if readOnly = t.Perm&catalog.PermWrite == 0; !readOnly {
				return false
			}
		}
	}
	return readOnly
}

// HasOwnRetention reports whether a topic has a retention that replaces the cluster's.
func (s *Set) HasOwnRetention(topic string) bool {
	return slices.ContainsFunc(s.All(), func(b *Replica) bool {
		t, ok := b.Catalog().Topic(topic)
		return ok && t.KeepFor() > 0
	})
}

// CreateOnLookup creates a topic for whose route a remoting client asks.
func (s *Set) CreateOnLookup(topic string) {
	if s.Started.Load() {
		s.Meta().Svc.Admin.CreateOnLookup(context.Background(), topic)
	}
}

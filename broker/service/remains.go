package service

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/message"
)

// beingRemoved reports whether the broker group is frozen for its removal. It then delivers nothing, because no delivery could be
// acknowledged, and the trail may never get its record.
func (s *Service) beingRemoved() bool { return s.Members.Retired.Load() && s.store.Shard.Frozen() }

// Remains returns what the verdicts on this broker group's messages will need after its removal.
func (s *Service) Remains(r *inspect.Removal) topology.Remains {
	out := topology.Remains{Broadcasting: s.broadcastingGroups(), Tags: map[string]map[string]string{},
		Unreleased: s.store.Timers.Counts().Pending() > 0 || s.store.Txn.Counts().Open > 0}
	for _, e := range s.store.Catalog.All() {
		if _, ofGroup := message.OwnerOf(e.Name); out.Unreleased && !ofGroup && !s.store.IsSystemTopic(e.Name) {
			out.Topics = append(out.Topics, e.Name)
		}
	}
	return out
}

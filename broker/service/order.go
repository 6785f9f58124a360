package service

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// OrderGroup makes a consumer group ordered because one of its gRPC consumers receives from a FIFO topic. It does nothing if the
// group does not need that; see catalog.Group.NeedsOrderFor.
func (s *Admin) OrderGroup(ctx context.Context, name string, t *catalog.Topic) *core.Error {
	defer s.groupLocks.lock(name)()
	g, exists := s.store.Catalog.Group(name)
	if !exists || !g.NeedsOrderFor(t) {
		return nil
	}
	g.ConsumeMessageOrderly = true
	return s.putGroupLocked(WithActor(ctx, "a consumer of the FIFO topic "+t.Name), g)
}

// sendingWatch is how long OrderRisks waits for another message.
const sendingWatch = 500 * time.Millisecond

// OrderRisks returns those of the topics in which an ordered consumer could notice if keys moved to other queues. If one has no
// backlog but has just received a message, it waits a moment to see whether its producers are still sending.
func (s *Service) OrderRisks(topics ...string) (risks []inspect.OrderRisk) {
	lastStored := map[*catalog.Entry]int64{}
	for _, name := range topics {
		e, exists := s.store.Catalog.Topic(name)
		if !exists || s.store.IsSystemTopic(name) {
			continue
		}
		backlog, hasReader := s.orderedBacklog(&e)
		_, last := s.contentOf(&e)
		if backlog > 0 {
			risks = append(risks, inspect.OrderRisk{Topic: name, Backlog: backlog})
		} else if hasReader && time.Since(time.UnixMilli(last)) < time.Minute {
			lastStored[&e] = last
		}
	}
	if len(lastStored) > 0 {
		time.Sleep(sendingWatch)
	}
	for e, before := range lastStored {
		if _, last := s.contentOf(e); last > before {
			risks = append(risks, inspect.OrderRisk{Topic: e.Name})
		}
	}
	return risks
}

// orderedBacklog returns the largest number of a topic's messages that an ordered group has not finished, and whether any such
// group reads the topic.
func (s *Service) orderedBacklog(e *catalog.Entry) (backlog int64, hasReader bool) {
	if e.Attributes[catalog.MessageType] == catalog.TypeLite {
		byGroup, _ := s.Lite.Unconsumed(e.Name)
		for _, n := range byGroup {
			backlog = max(backlog, n)
		}
		return backlog, len(s.Lite.Groups(e.Name)) > 0
	}
	readers := slices.DeleteFunc(s.Inspect.TopicGroups(e.Name), IsSystemGroup)
	if len(readers) == 0 && e.IsFIFO() { // its first consumer will get these messages
		backlog, _ = s.contentOf(e)
		return backlog, false
	}
	for _, name := range readers {
		config, _ := s.store.Catalog.Group(name)
		// An orderly remoting listener shows only while it holds locks, so a FIFO topic speaks for the groups that are offline.
		isOrdered := config.ConsumeMessageOrderly || config.NeedsOrderFor(&e.Topic) || s.store.Locks.Any(s.store.Shard.LockNow(), name)
		if !isOrdered || !(unfinishedWork{s.Inspect}).Wants(name, e.Name) {
			continue
		}
		g, _ := s.Inspect.Group(name)
		var lag int64
		for _, q := range g.Queues {
			if q.Topic == e.Name {
				lag += q.Lag
			}
		}
		backlog, hasReader = max(backlog, lag), true
	}
	return backlog, hasReader
}

// SiblingOrder is an optional interface of Options.Siblings.
type SiblingOrder interface {
	// OrderRisks returns Service.OrderRisks for a topic in each broker group that responds, including this one.
	OrderRisks(topic string) []inspect.OrderRisk
	// TakeSends reports whether another broker group accepts a topic's messages.
	TakeSends(topic string) bool
}

// CheckOrder rejects a change that would move a topic's keys to other queues while an ordered consumer could notice.
func (s *Service) CheckOrder(t *catalog.Topic) *core.Error {
	all, hasSiblings := s.store.Opts.Siblings.(SiblingOrder)
	old, exists := s.Admin.Topic(t.Name)
	// Closing or opening a topic's only queues moves nothing.
	changesShare := hasSiblings && old.TakesSends() != t.TakesSends() && all.TakeSends(t.Name)
	if exists && old.WriteQueues == t.WriteQueues && !changesShare {
		return nil
	}
	var risks []inspect.OrderRisk
	if hasSiblings {
		risks = all.OrderRisks(t.Name)
	} else {
		risks = s.OrderRisks(t.Name)
	}
	if len(risks) == 0 {
		return nil
	}
	otherwise := "use contrail topic set with --force"
	if exists && old.WriteQueues == t.WriteQueues {
		otherwise = "change all broker groups together with contrail topic set --permission"
	}
	return core.Reject(core.CodeInvalidParameter, "topic[%s]: %s, or %s", t.Name, inspect.DescribeOrderRisks(risks), otherwise)
}

// AutomaticTopics returns the topics that a send has created in this broker group, and that no consumer group reads here.
func (s *Inspect) AutomaticTopics() (names []string) {
	for _, e := range s.store.Catalog.Sorted() {
		if e.BySend && !slices.ContainsFunc(s.TopicGroups(e.Name), func(group string) bool { return !IsSystemGroup(group) }) {
			names = append(names, e.Name)
		}
	}
	return names
}

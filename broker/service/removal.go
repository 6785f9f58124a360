package service

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// Features returns the features that keep their state in this broker group. Their results are exact only on the leader of a frozen
// group, because a message can otherwise move from one feature to another between two of them.
func (s *Service) Features() []inspect.Feature {
	return []inspect.Feature{s.Schedule, s.Transactions, s.DeadLetters, inspect.FeatureFunc(s.unconsumed),
		inspect.FeatureFunc(s.absentBroadcasters), inspect.FeatureFunc(s.ownRetentions), inspect.FeatureFunc(s.dedupWindows),
		inspect.FeatureFunc(s.lateSends)}
}

// StoredTopics returns the value of inspect.Removal.Stored.
func (s *Service) StoredTopics() map[string]int64 {
	stored := map[string]int64{}
	for _, e := range s.store.Catalog.All() {
		if _, ofGroup := message.OwnerOf(e.Name); s.store.IsSystemTopic(e.Name) && !ofGroup && e.Name != txn.DiscardTopic {
			continue
		}
		if messages, last := s.contentOf(e); messages > 0 {
			stored[e.Name] = last
		}
	}
	return stored
}

// contentOf returns the number of a topic's messages and the store time of the newest. It includes the queues beyond a count that was
// reduced.
func (s *Service) contentOf(e *catalog.Entry) (messages, lastMillis int64) {
	if e.Attributes[catalog.MessageType] == catalog.TypeLite {
		_, messages, lastMillis = s.store.Shard.Lite().Totals(e.Name)
		return messages, lastMillis
	}
	for _, q := range s.store.TopicQueues(*e).Queues() {
		first, end, last := q.Bounds()
		messages, lastMillis = messages+end-first, max(lastMillis, last)
	}
	return messages, lastMillis
}

// lateSends makes a removal wait until the producers have refreshed their routes, so that no send fails.
func (s *Service) lateSends(r *inspect.Removal) []inspect.Obstacle {
	last := r.RetiredAt
	for _, e := range s.store.Catalog.All() {
		_, stored := s.contentOf(e)
		last = max(last, stored)
	}
	if left := r.Quiet - r.Now.Sub(time.UnixMilli(last)); left > 0 {
		return []inspect.Obstacle{inspect.NewObstacle(inspect.Waits, "sends-may-arrive", "left", inspect.WholeSeconds(left))}
	}
	return nil
}

// ownRetentions returns the topics whose own retention promises to keep some of their messages, consumed or not. The cluster's retention
// is no obstacle, because it would hold up every removal.
func (s *Service) ownRetentions(r *inspect.Removal) (all []inspect.Obstacle) {
	for _, topic := range slices.Sorted(maps.Keys(r.Stored)) {
		e, _ := s.store.Catalog.Topic(topic)
		keepFor := e.KeepFor()
		left := time.UnixMilli(r.Stored[topic]).Add(keepFor).Sub(r.Now)
		if keepFor == 0 || left <= 0 {
			continue
		}
		kept := int64(0)
		for _, q := range s.store.TopicQueues(e).Queues() {
			first, end, _ := q.Bounds()
			if unexpired, err := q.OffsetByTime(r.Now.Add(-keepFor).UnixMilli(), false); err == nil {
				first = min(unexpired, end)
			}
			kept += end - first
		}
		all = append(all, discarded(kept, "topic-retention", "topic", topic, "keepFor", keepFor, "left", inspect.WholeSeconds(left))...)
	}
	return all
}

// unconsumed returns the messages that consumers have yet to get. Dead letters are a separate feature.
func (s *Service) unconsumed(r *inspect.Removal) (all []inspect.Obstacle) {
	broadcasting := s.broadcastingGroups()
	for _, topic := range slices.Sorted(maps.Keys(r.Stored)) {
		e, exists := s.store.Catalog.Topic(topic)
		switch {
		case !exists, strings.HasPrefix(topic, DeadPrefix):
		case e.Attributes[catalog.MessageType] == catalog.TypeLite:
			byGroup, unread := s.Lite.Unconsumed(topic)
			for _, group := range slices.Sorted(maps.Keys(byGroup)) {
				all = append(all, discarded(byGroup[group], "unconsumed", "topic", topic, "consumerGroup", group)...)
			}
			all = append(all, discarded(unread, "unread", "topic", topic)...)
		default:
			all = append(all, s.unconsumedOf(&e, slices.Concat(r.Readers[topic], s.havePulled(broadcasting, &e)))...)
		}
	}
	return all
}

// unconsumedOf is unconsumed for one topic with queues. readers are consumer groups that may have no offset here.
func (s *Service) unconsumedOf(e *catalog.Entry, readers []string) (all []inspect.Obstacle) {
	readers = slices.Concat(readers, s.Inspect.TopicGroups(e.Name))
	owner, isRetryTopic := message.OwnerOf(e.Name)
	if isRetryTopic {
		readers = append(readers, owner)
	}
	slices.Sort(readers)
	readers = slices.DeleteFunc(slices.Compact(readers), func(name string) bool { return name == ToolsGroup }) // it only browses
	if len(readers) == 0 {
		messages, _ := s.contentOf(e)
		return discarded(messages, "unread", "topic", e.Name)
	}
	queues := s.store.TopicQueues(*e).Queues()
	for _, name := range readers {
		g, _ := s.store.Membership().Group(name)
		g.Name = name // it is empty if no consumer has sent a heartbeat
		tags := s.sieveOf(&g, e.Name, queues)
		if g.Broadcasts() && !isRetryTopic {
			all = append(all, s.broadcasts.unreceived(&g, e.Name, queues, tags)...)
		} else {
			all = append(all, discarded(s.afterOffsets(name, queues, tags), "unconsumed", "topic", e.Name, "consumerGroup", name)...)
		}
	}
	return all
}

// afterOffsets counts the messages that a group wants and has not settled. Unlike the group's backlog, that includes the queues in which it
// has no offset, and a topic to which it does not subscribe at the moment.
func (s *Service) afterOffsets(group string, queues []*queue.Queue, tags *sieve) (n int64) {
	for _, q := range queues {
		k := offset.Key{Group: group, Topic: q.Topic, QueueID: q.ID}
		from, end, _ := q.Bounds()
		if c, ok := s.store.Offsets.Get(k); ok {
			from = max(from, c.Offset)
		}
		if from < end {
			n += end - from - s.store.Deliveries.SettledIn(delivery.Key(k), from, end)
		}
		for _, at := range tags.unwanted(q, from, end) {
			if isSettled := s.store.Deliveries.SettledIn(delivery.Key(k), at, at+1) > 0; !isSettled {
				n--
			}
		}
	}
	return n
}

// discarded returns the obstacle that a number of messages are, or none if that is 0.
func discarded(messages int64, code string, fields ...any) []inspect.Obstacle {
	if messages <= 0 {
		return nil
	}
	return []inspect.Obstacle{inspect.NewObstacle(inspect.Discards, code, append(fields, "messages", messages)...)}
}

package service

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// A topic that is deleted while clients are running may be recreated by the next send. Its consumers do not
// notice, and would continue at their old offsets, skipping the first messages of the new topic. The deletion therefore leaves
// a note with their groups, whose offsets are reset to 0 when the topic is recreated (see resets.go).

// readersOf returns the groups whose running consumers may have a position in a topic. A consumer that assigns queues to itself
// names no topic in its heartbeats, so only its pulls and its offsets reveal it.
func (s *Admin) readersOf(topic string) []string {
	readers := s.store.Membership().TopicGroups(topic)
	traced := s.store.Offsets.GroupsInTopic(topic)
	for group, pulledAt := range s.store.LastPulls.InTopic(topic) {
		if time.Since(time.UnixMilli(pulledAt)) < core.ReadingFor {
			readers = append(readers, group)
		}
		traced = append(traced, group)
	}
	for _, group := range traced {
		if g, _ := s.store.Membership().Group(group); g.Online && g.ConsumeType == consumesByPull {
			readers = append(readers, group)
		}
	}
	slices.Sort(readers)
	return slices.DeleteFunc(slices.Compact(readers), IsSystemGroup)
}

// noteReaders stores the readers of a topic that is about to be deleted.
func (s *Admin) noteReaders(ctx context.Context, topic string) {
	readers := s.readersOf(topic)
	if len(readers) == 0 {
		return
	}
	s.putReaders(ctx, topic, note{AtMillis: time.Now().UnixMilli(), Names: readers, Rewinds: s.broadcastersOf(topic, readers, nil)})
}

// putReaders stores a topic's note. A failure must not prevent a change to the topic, as on a full disk.
func (s *Admin) putReaders(ctx context.Context, topic string, n note) {
	if err := s.deleted.put(ctx, topic, n); err != nil && !err.NotLeader() {
		s.store.Opts.Log.Warn("cannot store the readers of a deleted topic; if it is created again, they may skip messages", "topic", topic, "err", err)
	}
}

// The tags of the offset 0 in a recreated topic, before and after a consumer has pulled from there. The second one keeps a restart
// from moving the group back again, because a consumer that broadcasts or assigns queues to itself may never commit.
var (
	recreatedTag = offset.ResetBy("the broker, because the topic was created again")
	restartedTag = recreatedTag + "; a consumer has started there"
)

// resetsForRecreated returns offset resets for the groups that were reading a deleted topic with
// the same name as t. It also rewinds the consumers of those that broadcast.
func (s *Admin) resetsForRecreated(ctx context.Context, t *catalog.Topic) (offsets []entry.Offset) {
	n := s.deleted.all()[t.Name]
	var queues []int32
	for id := range t.ReadQueues {
		queues = append(queues, id)
	}
	var groups []string
	for _, group := range n.Names {
		g, _ := s.store.Membership().Group(group)
		if _, exists := s.Group(group); !exists && !g.Online { // deleted since
			continue
		}
		groups = append(groups, group)
		for _, id := range queues {
			offsets = append(offsets, entry.Offset{Group: group, Topic: t.Name, QueueID: id, Client: recreatedTag, AtMicros: time.Now().UnixMicro()})
		}
	}
	if n.Rewinds = s.broadcastersOf(t.Name, groups, queues); len(n.Rewinds) > 0 {
		s.offsets.anyReset() // load this term's rewinds first
		s.offsets.rewinds.add(t.Name, n.Rewinds)
		s.putReaders(ctx, t.Name, n)
	}
	return offsets
}

// broadcastersOf returns the broadcasting consumers of some groups that may have a position in a deleted topic, each with the
// given queues. Those in the topic's note count even if they are offline now.
func (s *Admin) broadcastersOf(topic string, groups []string, queues []int32) (all []broadcastReader) {
	noted := s.deleted.all()[topic].Rewinds
	for _, group := range groups {
		var clients []string
		if g, _ := s.store.Membership().Group(group); g.Broadcasts() {
			clients = g.ClientIDs()
		}
		for _, r := range noted {
			if r.Group == group {
				clients = append(clients, r.Client)
			}
		}
		for _, client := range slices.Compact(slices.Sorted(slices.Values(clients))) {
			all = append(all, broadcastReader{group, client, queues})
		}
	}
	return all
}

// forgetReaders reduces the note of a topic that exists again to its rewinds. If that fails, the note only resets its groups after
// another deletion.
func (s *Admin) forgetReaders(ctx context.Context, topic string) {
	if len(s.deleted.all()[topic].Names) == 0 {
		return
	}
	_ = s.deleted.change(ctx, func(all map[string]note) {
		all[topic] = note{AtMillis: all[topic].AtMillis, Rewinds: all[topic].Rewinds}
		if len(all[topic].Rewinds) == 0 {
			delete(all, topic)
		}
	})
}

// noteRestart changes the tag of a group's offset if p is the group's first pull from the start of a recreated queue.
func (s *Offsets) noteRestart(p *pull) {
	if p.req.Offset != 0 {
		return
	}
	if c, _ := s.store.Offsets.Get(p.key()); c.Client == recreatedTag && s.store.Leads() {
		s.store.Shard.RetagOffset(p.key(), recreatedTag, restartedTag)
	}
}

// hasRestarted reports whether a group has followed the reset of a recreated queue, but has not committed since.
func (s *Offsets) hasRestarted(k offset.Key) bool {
	c, _ := s.store.Offsets.Get(k)
	return c.Client == restartedTag
}

package service

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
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

// noteReaders stores the readers of a topic that is about to be deleted. A failure must not prevent that, as on a full disk.
func (s *Admin) noteReaders(ctx context.Context, topic string) {
	readers := s.readersOf(topic)
	if len(readers) == 0 {
		return
	}
	if err := s.deleted.put(ctx, topic, note{time.Now().UnixMilli(), readers}); err != nil && !err.NotLeader() {
		s.store.Opts.Log.Warn("cannot store the readers of a deleted topic; if it is created again, they may skip messages", "topic", topic, "err", err)
	}
}

// resetsForRecreated returns offset resets for the groups that were reading a deleted topic with
// the same name as t. It also rewinds the consumers of those that broadcast.
func (s *Admin) resetsForRecreated(t *catalog.Topic) (offsets []entry.Offset) {
	for _, group := range s.deleted.all()[t.Name].Names {
		g, _ := s.store.Membership().Group(group)
		if _, exists := s.Group(group); !exists && !g.Online { // deleted since
			continue
		}
		for id := range t.ReadQueues {
			reset := entry.Offset{Group: group, Topic: t.Name, QueueID: id,
				Client: offset.ResetBy("the broker, because the topic was created again"), AtMicros: time.Now().UnixMicro()}
			offsets = append(offsets, reset)
			if g.Broadcasts() {
				s.offsets.rewinds.add(keyOf(&reset), g.ClientIDs())
			}
		}
	}
	return offsets
}

// maxRewinds limits the size of rewinds. The set is cleared when it is full.
const maxRewinds = 100_000

// rewinds holds the broadcasting consumers that have yet to pull a queue of a recreated topic. A reset alone would reach only the
// first consumer of a group. The zero value is ready to use.
type rewinds struct {
	count atomic.Int64 // len(all); lets pulls skip the lock when it is 0
	mu    sync.Mutex
	all   map[rewind]struct{}
}

type rewind struct {
	offset.Key
	client string
}

func (r *rewinds) add(k offset.Key, clients []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil || len(r.all) >= maxRewinds {
		r.all = map[rewind]struct{}{}
	}
	for _, client := range clients {
		r.all[rewind{k, client}] = struct{}{}
	}
	r.count.Store(int64(len(r.all)))
}

// take reports whether p is its consumer's first pull from a recreated queue.
func (r *rewinds) take(p *pull) bool {
	if r.count.Load() == 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := rewind{p.key(), p.identity.ClientID}
	_, isFirst := r.all[k]
	delete(r.all, k)
	r.count.Store(int64(len(r.all)))
	return isFirst
}

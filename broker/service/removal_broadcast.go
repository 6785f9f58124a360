package service

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// maxBroadcastPositions limits broadcastProgress. The progress of any further consumer is unknown.
const maxBroadcastPositions = 100_000

// broadcastProgress remembers how far each broadcasting consumer has received each queue. Those consumers keep their offsets to
// themselves, so their pulls are the only evidence. It is collected only while the broker group is retired.
type broadcastProgress struct {
	mu        sync.Mutex
	byReader  map[topicReader]map[string]*broadcaster // by client ID
	positions int
}

type topicReader struct{ topic, group string }

// A broadcaster is what one consumer has received of one topic.
type broadcaster struct {
	connectedAt, pulledAt int64           // Unix ms; the former is 0 if it is unknown
	first, next           map[int32]int64 // by queue, the offset at which it was first seen, and the one that it needs now
}

// SetRetired sets Members.Retired. The progress of broadcasting consumers counts for one retirement.
func (s *Service) SetRetired(retired bool) {
	b := &s.broadcasts
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.Members.Retired.Swap(retired) != retired {
		b.byReader, b.positions = nil, 0
	}
}

// noteBroadcast records that the consumer of p has everything before an offset.
func (s *Service) noteBroadcast(p *pull, next int64) {
	if !s.Members.Retired.Load() || p.identity.ClientID == "" {
		return
	}
	if _, end, _ := p.Queue.Bounds(); next > end { // the response resets the consumer's offset
		return
	}
	if g, _ := s.store.Membership().Group(p.req.Group); g.Broadcasts() {
		s.broadcasts.note(&g, p.key(), p.identity.ClientID, next)
	}
}

func (b *broadcastProgress) note(g *inspect.Group, k offset.Key, client string, next int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	reader := topicReader{k.Topic, k.Group}
	c := b.byReader[reader][client]
	if c == nil {
		c = &broadcaster{first: map[int32]int64{}, next: map[int32]int64{}}
		if i := slices.IndexFunc(g.Members, func(m inspect.Member) bool { return m.ClientID == client }); i >= 0 {
			c.connectedAt = g.Members[i].ConnectedAt
		}
	}
	if _, known := c.next[k.QueueID]; !known {
		if b.positions == maxBroadcastPositions {
			return
		}
		b.positions++
		c.first[k.QueueID] = next
	}
	c.next[k.QueueID], c.pulledAt = next, time.Now().UnixMilli()
	if b.byReader == nil {
		b.byReader = map[topicReader]map[string]*broadcaster{}
	}
	if b.byReader[reader] == nil {
		b.byReader[reader] = map[string]*broadcaster{}
	}
	b.byReader[reader][client] = c
}

// withoutRestarted returns the IDs of a topic's consumers, except those that have come back with another ID. Each later ID replaces
// at most one earlier one. A common host is no evidence, because several consumers can share one.
func withoutRestarted(all map[string]*broadcaster, online []string) (ids []string) {
	byConnection := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(cmp.Compare(all[a].connectedAt, all[b].connectedAt), cmp.Compare(a, b))
	})
	unmatched := slices.Clone(byConnection)
	for _, id := range byConnection {
		if slices.Contains(online, id) {
			continue
		}
		old := all[id]
		i := slices.IndexFunc(unmatched, func(later string) bool {
			return all[later].connectedAt > old.pulledAt && all[later].resumes(old)
		})
		if i < 0 {
			ids = append(ids, id)
		} else {
			unmatched = slices.Delete(unmatched, i, i+1)
		}
	}
	return append(ids, online...)
}

// resumes reports whether c has skipped nothing that old had yet to receive.
func (c *broadcaster) resumes(old *broadcaster) bool {
	for id, next := range old.next {
		if first, pulled := c.first[id]; !pulled || first > next {
			return false
		}
	}
	return true
}

// broadcastingGroups returns the groups that broadcast, or did when they were last online.
func (s *Service) broadcastingGroups() []string {
	return slices.DeleteFunc(s.Inspect.GroupNames(), func(name string) bool {
		g, _ := s.store.Membership().Group(name)
		return !g.Broadcasts()
	})
}

// havePulled returns those of groups that have pulled a topic from this replica. That is the only trace of a broadcasting group that is
// offline.
func (s *Service) havePulled(groups []string, e *catalog.Entry) []string {
	queues := s.store.TopicQueues(*e).Queues()
	return slices.DeleteFunc(slices.Clone(groups), func(name string) bool {
		return !slices.ContainsFunc(queues, func(q *queue.Queue) bool {
			_, pulled := s.store.LastPulls.Get(offset.Key{Group: name, Topic: e.Name, QueueID: q.ID})
			return pulled
		})
	})
}

// absentBroadcasters returns the broadcasting groups that are offline and have left no trace of their topics. Any message may be theirs.
func (s *Service) absentBroadcasters(r *inspect.Removal) (all []inspect.Obstacle) {
	if len(r.Stored) == 0 {
		return nil
	}
	absent := slices.DeleteFunc(s.broadcastingGroups(), func(name string) bool {
		g, _ := s.store.Membership().Group(name)
		return len(g.Members) > 0
	})
	for _, e := range s.store.Catalog.All() {
		readers := s.havePulled(absent, e)
		absent = slices.DeleteFunc(absent, func(name string) bool { return slices.Contains(readers, name) })
	}
	for _, name := range absent {
		all = append(all, inspect.NewObstacle(inspect.MayDiscard, "broadcast-absent", "consumerGroup", name))
	}
	return all
}

// unreceived returns an obstacle for each consumer of g that is not known to have all messages of a topic. It covers those that are
// online, and those that have pulled since the retirement.
func (b *broadcastProgress) unreceived(g *inspect.Group, topic string, queues []*queue.Queue, tags *sieve) (all []inspect.Obstacle) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var online []string
	for _, m := range g.Members {
		if slices.ContainsFunc(m.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic }) {
			online = append(online, m.ClientID)
		}
	}
	consumers := b.byReader[topicReader{topic, g.Name}]
	clients := withoutRestarted(consumers, online)
	if len(clients) == 0 || g.Awaited > 0 {
		all = append(all, inspect.NewObstacle(inspect.MayDiscard, "broadcast-offline", "topic", topic, "consumerGroup", g.Name))
	}
	slices.Sort(clients)
	for _, client := range slices.Compact(clients) {
		fields := []any{"topic", topic, "consumerGroup", g.Name, "client", client}
		if messages, known := consumers[client].behind(queues, tags); known {
			all = append(all, discarded(messages, "broadcast-behind", fields...)...)
		} else {
			all = append(all, inspect.NewObstacle(inspect.MayDiscard, "broadcast-unknown", fields...))
		}
	}
	return all
}

// behind counts the wanted messages after the consumer's positions. known is false if c is nil, or has none in a queue with messages.
func (c *broadcaster) behind(queues []*queue.Queue, tags *sieve) (messages int64, known bool) {
	if c == nil {
		return 0, false
	}
	for _, q := range queues {
		first, end, _ := q.Bounds()
		next, pulled := c.next[q.ID]
		if !pulled && first < end {
			return 0, false
		}
		from := max(first, next)
		messages += end - from - int64(len(tags.unwanted(q, from, end)))
	}
	return messages, true
}

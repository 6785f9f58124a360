package service

import (
	"maps"
	"slices"
	"sync"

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
	byReader  map[topicReader]map[string]map[int32]int64 // the next offset, by client ID and queue
	positions int
}

type topicReader struct{ topic, group string }

// noteBroadcast records that the consumer of p has everything before an offset.
func (s *Service) noteBroadcast(p *pull, next int64) {
	if !s.Members.Retired.Load() || p.identity.ClientID == "" {
		return
	}
	if _, end, _ := p.Queue.Bounds(); next > end { // the consumer is told to go back
		return
	}
	if g, _ := s.store.Membership().Group(p.req.Group); g.Broadcasts() {
		s.broadcasts.note(p.key(), p.identity.ClientID, next)
	}
}

func (b *broadcastProgress) note(k offset.Key, client string, next int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	reader := topicReader{k.Topic, k.Group}
	if _, known := b.byReader[reader][client][k.QueueID]; !known {
		if b.positions == maxBroadcastPositions {
			return
		}
		b.positions++
	}
	if b.byReader == nil {
		b.byReader = map[topicReader]map[string]map[int32]int64{}
	}
	if b.byReader[reader] == nil {
		b.byReader[reader] = map[string]map[int32]int64{}
	}
	if b.byReader[reader][client] == nil {
		b.byReader[reader][client] = map[int32]int64{}
	}
	b.byReader[reader][client][k.QueueID] = next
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

// unreceived returns an obstacle for each consumer of g that is not known to have all messages of a topic. It covers those that are
// online, and those that have pulled since the retirement.
func (b *broadcastProgress) unreceived(g *inspect.Group, topic string, queues []*queue.Queue) (all []inspect.Obstacle) {
	b.mu.Lock()
	defer b.mu.Unlock()
	positions := b.byReader[topicReader{topic, g.Name}]
	clients := slices.Collect(maps.Keys(positions))
	for _, m := range g.Members {
		if slices.ContainsFunc(m.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic }) {
			clients = append(clients, m.ClientID)
		}
	}
	if len(clients) == 0 || g.Awaited > 0 {
		all = append(all, inspect.NewObstacle(inspect.MayDiscard, "broadcast-offline", "topic", topic, "consumerGroup", g.Name))
	}
	slices.Sort(clients)
	for _, client := range slices.Compact(clients) {
		fields := []any{"topic", topic, "consumerGroup", g.Name, "client", client}
		if messages, known := behind(positions[client], queues); known {
			all = append(all, discarded(messages, "broadcast-behind", fields...)...)
		} else {
			all = append(all, inspect.NewObstacle(inspect.MayDiscard, "broadcast-unknown", fields...))
		}
	}
	return all
}

// behind counts the messages after one consumer's positions. known is false if it has none in a queue with messages.
func behind(positions map[int32]int64, queues []*queue.Queue) (messages int64, known bool) {
	for _, q := range queues {
		first, end, _ := q.Bounds()
		next, pulled := positions[q.ID]
		if !pulled && first < end {
			return 0, false
		}
		messages += end - max(first, next)
	}
	return messages, true
}

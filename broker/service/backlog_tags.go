package service

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// This file counts the messages of a backlog that a group's tag filter accepts. It reads only the tag hashes in the queue
// index, so a message whose hash collides with a subscribed tag counts as wanted, as it does in RocketMQ.

const (
	tagBlockRows = 256 // the count of a whole block is cached
	// maxTagRows limits the index rows that one range reads. The rest is estimated until later calls have read it.
	maxTagRows    = 64 * tagBlockRows
	tagCountsIdle = 10 * time.Minute // after which cached counts are dropped
)

// backlogFilter returns the tag filter that applies to a group's backlog in a queue, or nil if every message counts.
// A hidden backlog is worse than an inflated one, so all evidence must agree, and none of it may be outdated.
func (s *Inspect) backlogFilter(g *inspect.Group, config *catalog.Group, k offset.Key) *core.Filter {
	if _, isRetryTopic := message.OwnerOf(k.Topic); isRetryTopic {
		return nil
	}
	filters := declaredFilters(s.store, g, config, k.Topic)
	last, pulled := s.store.LastPulls.Get(k)
	switch {
	case !g.Online && (!pulled || last.Term != s.store.Shard.Term()):
		// Under another leader, the group may have changed its subscription.
		filters = append(filters, s.notedFilter(g, k.Topic))
	case pulled && len(filters) == 0:
		filters = append(filters, steadyFilter(&last))
	case pulled:
		filters = append(filters, last.LatestFilter)
	}
	return agreedTags(filters)
}

// steadyFilter returns the filter of a queue's last pull, or nil if two consumers with different tags may be taking turns.
func steadyFilter(last *core.LastPull) *core.Filter {
	if !last.HasSteadyTags() {
		return nil
	}
	return last.LatestFilter
}

// declaredFilters returns the filters that a group's consumers and its settings have for a topic. An invalid one is nil.
func declaredFilters(store *core.Store, g *inspect.Group, config *catalog.Group, topic string) (filters []*core.Filter) {
	add := func(subscribed, kind, expression string) {
		if subscribed == topic {
			f, _ := store.Filters.Of(kind, expression)
			filters = append(filters, f)
		}
	}
	for _, sub := range g.Subscriptions {
		add(sub.Topic, sub.Type, sub.Expression)
	}
	for i := range g.Members {
		for _, sub := range g.Members[i].Subscriptions {
			add(sub.Topic, sub.Type, sub.Expression)
		}
	}
	for _, sub := range config.SubscriptionDataSet {
		add(sub.Topic, sub.ExpressionType, sub.Expression)
	}
	return filters
}

// agreedTags returns the first filter if all of them select the same tags, and otherwise nil.
func agreedTags(filters []*core.Filter) *core.Filter {
	if len(filters) == 0 || slices.ContainsFunc(filters, func(f *core.Filter) bool { return !f.SameTags(filters[0]) }) {
		return nil
	}
	return filters[0]
}

// wanted describes the messages in a range of offsets that a filter accepts.
type wanted struct {
	messages int64
	first    int64 // no earlier offset has such a message; the end of the range if there is none
	// estimated is set if a part of the range was not read. messages is then at least 1.
	estimated bool
}

// A tagCounter counts the wanted messages of one queue for one filter.
type tagCounter struct {
	queue  *queue.Queue
	filter *core.Filter // nil if every message is wanted
	usedAt time.Time    // guarded by tagCounters.mu

	mu         sync.Mutex
	firstBlock int64
	blocks     []int16 // the count of each block from firstBlock on, or unknownBlock
}

const unknownBlock = -1

// tagCounters keeps the counters of the long backlogs, so that a scrape does not read their index again.
type tagCounters struct {
	mu      sync.Mutex
	all     map[offset.Key]*tagCounter
	sweptAt time.Time
}

// of returns the counter for a backlog that spans the given number of offsets.
func (t *tagCounters) of(k offset.Key, q *queue.Queue, f *core.Filter, span int64) *tagCounter {
	if f == nil || span < tagBlockRows {
		return &tagCounter{queue: q, filter: f}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if now.Sub(t.sweptAt) > tagCountsIdle {
		maps.DeleteFunc(t.all, func(_ offset.Key, c *tagCounter) bool { return now.Sub(c.usedAt) > tagCountsIdle })
		t.sweptAt = now
	}
	c := t.all[k]
	if c == nil || c.queue != q || !c.filter.SameTags(f) { // a recreated topic has a new queue
		c = &tagCounter{queue: q, filter: f}
		if t.all == nil {
			t.all = map[offset.Key]*tagCounter{}
		}
		t.all[k] = c
	}
	c.usedAt = now
	return c
}

// keepFrom drops the cached counts before an offset. If the group has moved back, it drops them all.
func (c *tagCounter) keepFrom(offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	passed := offset/tagBlockRows - c.firstBlock
	if passed < 0 || passed >= int64(len(c.blocks)) {
		c.blocks = nil
	} else {
		c.blocks = c.blocks[passed:]
	}
	c.firstBlock = offset / tagBlockRows
}

// count counts the wanted messages in [from, end).
func (c *tagCounter) count(from, end int64) wanted {
	if c.filter == nil || from >= end {
		return wanted{messages: max(0, end-from), first: from}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	w := wanted{first: end}
	rowsLeft, at := int64(maxTagRows), from
	for at < end {
		next := min(end, (at/tagBlockRows+1)*tagBlockRows)
		cached := c.cacheEntry(at, next)
		n := int64(*cached)
		lacksFirst := n > 0 && w.first == end
		if n == unknownBlock || lacksFirst {
			if rowsLeft <= 0 {
				break
			}
			block := c.read(at, next)
			rowsLeft -= next - at
			n, w.estimated = block.messages, w.estimated || block.estimated
			if n > 0 {
				w.first = min(w.first, block.first)
			}
			if !block.estimated {
				*cached = int16(n)
			}
		}
		w.messages += n
		at = next
	}
	if at < end { // assume that the rest has the same mix of tags
		share := float64(w.messages) / float64(at-from)
		w.messages += max(1, int64(share*float64(end-at)))
		w.first, w.estimated = min(w.first, at), true
	}
	return w
}

// cacheEntry returns the place for the count of [from, end). Only the places of whole blocks are kept.
func (c *tagCounter) cacheEntry(from, end int64) *int16 {
	i := from/tagBlockRows - c.firstBlock
	if end-from < tagBlockRows || i < 0 {
		return new(int16(unknownBlock))
	}
	for int64(len(c.blocks)) <= i {
		c.blocks = append(c.blocks, unknownBlock)
	}
	return &c.blocks[i]
}

// read counts the wanted messages in [from, end) in the index. Rows that cannot be read count as wanted.
func (c *tagCounter) read(from, end int64) wanted {
	w := wanted{first: end}
	var rows []queue.Row
	for from < end {
		var err error
		rows, err = c.queue.Rows(rows[:0], from, int(end-from))
		if err != nil || len(rows) == 0 {
			return wanted{messages: w.messages + end - from, first: min(w.first, from), estimated: true}
		}
		for _, row := range rows {
			if !c.filter.RejectsHash(row.TagHash) {
				w.messages++
				w.first = min(w.first, from)
			}
			from++
		}
	}
	return w
}

package service

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// The tags of an offline group are known only from its last pulls, which a restart or a new leader forgets. Its backlog would
// then grow by all other messages, and raise an alert. The leader therefore notes the tags when the last consumer has left.
// Each name in the note is a topic, a space and a tag expression.

const (
	noteTagsEvery = 2 * time.Second
	// maxNotedTagBytes limits the names in one note. In the topics beyond it, every message counts after a restart.
	maxNotedTagBytes = 1024
)

func (s *Inspect) keepNotingTags() {
	tick := ticker.NewTicker(noteTagsEvery)
	defer tick.Stop()
	for {
		select {
		case <-s.store.Stop:
			return
		case <-tick.C:
		}
		if s.store.Leads() {
			s.noteTags()
		}
	}
}

// noteTags updates the notes of the groups that have just gone offline. If a change fails, the next call tries again.
func (s *Inspect) noteTags() {
	ctx, cancel := context.WithTimeout(context.Background(), noteTagsEvery)
	defer cancel()
	for _, name := range s.justLeft() {
		g, ok := s.Group(name)
		if !ok || g.Online {
			continue
		}
		tags := s.pulledTags(&g)
		switch {
		case len(tags) == 0:
			_ = s.lastTags.remove(ctx, name)
		case g.LastConsumed > 0 && !slices.Equal(tags, s.notedTags(&g)):
			_ = s.lastTags.put(ctx, name, note{AtMillis: time.Now().UnixMilli(), Names: tags})
		}
	}
}

// justLeft returns the groups whose last consumer has left within core.ReadingFor. For that long after a pull, the
// snapshot counts an offline group as moving. The ledger's reads keep the snapshot current.
func (s *Inspect) justLeft() (names []string) {
	s.snapshot.mu.Lock()
	for name, c := range s.snapshot.watched {
		if c.moving {
			names = append(names, name)
		}
	}
	s.snapshot.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool {
		g, _ := s.store.Membership().Group(name)
		return g.Online || time.Since(time.UnixMilli(g.LastSeen)) > core.ReadingFor
	})
}

// pulledTags returns the names for a note: the topics whose queues the group has all pulled with the same tags.
func (s *Inspect) pulledTags(g *inspect.Group) (names []string) {
	byTopic := map[string][]*core.Filter{}
	for i := range g.Queues {
		k := offset.Key{Group: g.Name, Topic: g.Queues[i].Topic, QueueID: g.Queues[i].QueueID}
		if last, pulled := s.store.LastPulls.Get(k); pulled && last.Term == s.store.Shard.Term() {
			byTopic[k.Topic] = append(byTopic[k.Topic], steadyFilter(&last))
		}
	}
	for topic, filters := range byTopic {
		if f := agreedTags(filters); f != nil {
			names = append(names, topic+" "+f.Tags())
		}
	}
	slices.Sort(names)
	for len(strings.Join(names, "")) > maxNotedTagBytes {
		names = names[:len(names)-1]
	}
	return names
}

// notedTags returns the names in an offline group's note, unless a consumer has been there since. A group without any
// consumer's offset may be a new one with the same name.
func (s *Inspect) notedTags(g *inspect.Group) []string {
	n := s.lastTags.all()[g.Name]
	if g.LastConsumed <= 0 || max(g.LastConsumed, g.LastSeen) > n.AtMillis {
		return nil
	}
	return n.Names
}

// notedFilter returns the filter with which an offline group last read a topic, or nil if that is unknown.
func (s *Inspect) notedFilter(g *inspect.Group, topic string) *core.Filter {
	for _, name := range s.notedTags(g) {
		if tags, ok := strings.CutPrefix(name, topic+" "); ok && tags != "" {
			f, _ := s.store.Filters.Of(core.ExpressionTag, tags)
			return f
		}
	}
	return nil
}

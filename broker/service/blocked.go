package service

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/priority"
)

// recentPull is how long a queue counts as being read after an accepted pull or pop. A consumer that is long polling
// sends its next request within this time.
const recentPull = 30 * time.Second

// markBlocked sets Blocked, the reason why a group cannot read a queue, in the rows of one topic. A row may already
// have a reason from the latest request. A disabled group or an unreadable topic always overrides it. An invalid
// filter or disabled broadcasting does so only if the queue has had no pull for recentPull.
//
// In a priority topic that the group pops by priority, a queue with waiting messages and no other reason is marked
// LowerPriority if an unblocked queue that is served before it also has waiting messages.
func (s *Inspect) markBlocked(g *inspect.Group, e *catalog.Entry, rows []inspect.GroupQueue) {
	forbidden, rejected := s.forbidden(g, e), s.rejected(g, e.Name)
	for i := range rows {
		row := &rows[i]
		if rejected != "" && time.Since(time.UnixMilli(row.LastPull)) > recentPull {
			row.Blocked = rejected
		}
		row.Blocked = cmp.Or(forbidden, row.Blocked)
	}
	if !e.IsPriority() || !slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return !m.Pulls() }) {
		return
	}
	if config, _ := s.store.Catalog.Group(g.Name); priority.Factor(config.Attributes) == 0 {
		return
	}
	ready := false
	for i := range e.ReadQueues {
		row := &rows[s.store.Opts.Priorities.QueueAt(i, e.ReadQueues)] // rows start with the read queues, by ID
		if ready && row.ReadySince > 0 {
			row.Blocked = cmp.Or(row.Blocked, inspect.LowerPriority)
		}
		ready = ready || row.ReadySince > 0 && row.Blocked == ""
	}
}

// forbidden returns inspect.GroupDisabled or inspect.TopicUnreadable if the group's or the topic's settings reject
// every pull and pop. Otherwise it returns "".
func (s *Inspect) forbidden(g *inspect.Group, e *catalog.Entry) string {
	switch {
	case !g.ConsumeEnable:
		return inspect.GroupDisabled
	case e.Perm&catalog.PermRead == 0:
		return inspect.TopicUnreadable
	}
	return ""
}

// rejected returns the reason why the requests of at least some of a group's consumers are rejected, or "".
func (s *Inspect) rejected(g *inspect.Group, topic string) string {
	if g.Model == "BROADCASTING" {
		if config, known := s.store.Catalog.Group(g.Name); known && !config.ConsumeBroadcastEnable {
			return inspect.BroadcastDisabled
		}
	}
	for _, sub := range g.Subscriptions {
		if sub.Topic != topic || sub.Expression == "" {
			continue
		}
		if _, err := s.store.Filters.Of(sub.Type, sub.Expression); err != nil {
			return inspect.InvalidFilter
		}
	}
	return ""
}

// LiteQueue returns a group's position in one lite topic. Group does not list lite topics individually, because there
// can be millions. LiteQueue returns false if parent does not exist, if the group is not bound to it, or if this
// replica is a follower and does not have the lite topic. The leader reports a missing lite topic as
// inspect.LiteExpired.
func (s *Inspect) LiteQueue(group, parent string, id int32) (inspect.GroupQueue, bool) {
	config, _ := s.store.Catalog.Group(group)
	e, ok := s.store.Catalog.Topic(parent)
	if !ok || lite.GroupOf(&config).Parent != parent {
		return inspect.GroupQueue{}, false
	}
	row := inspect.GroupQueue{Broker: s.store.Opts.Broker, Topic: parent, QueueID: id, Committed: -1}
	l, ok := s.store.Shard.Lite().Queue(parent, id)
	if !ok {
		row.Blocked = inspect.LiteExpired
		return row, s.store.Leads()
	}
	g := inspect.Group{Name: group, Online: true, ConsumeEnable: config.ConsumeEnable}
	k, q := offset.Key{Group: group, Topic: parent, QueueID: id}, s.store.TopicQueues(e).Queue(id)
	row.Min, row.Max, _ = q.Bounds()
	if c, ok := s.store.Offsets.Get(k); ok {
		row.Committed, row.LastCommit, row.Client = c.Offset, c.AtMicros/1000, c.Client
	}
	s.countBacklog(&g, &config, &row, q)
	if s.store.Leads() && !s.lites.HasSubscriber(group, parent, l.Name) {
		row.Blocked = inspect.LiteUnsubscribed
	}
	row.Blocked = cmp.Or(s.forbidden(&g, &e), row.Blocked)
	if c := s.store.Opts.Controls.Group(group); c != nil {
		now := time.Now().UnixMilli()
		g.RateLimit = c.RateLimit(now)
		s.markControlled(c, &g, &row, now)
	}
	return row, true
}

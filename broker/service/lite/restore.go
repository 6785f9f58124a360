package lite

import (
	"maps"
	"slices"
	"time"
)

// Subscribed returns the lite topics that a client explicitly subscribes to, omitting invalid names.
func (s *Service) Subscribed(group, client string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessions[sessionKey{group, client}]
	if c == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.topics)), func(n string) bool { return CheckName(n) != "" })
}

// noteLeft records that the client unsubscribed from liteTopic, so that Restore does not subscribe it again. If a
// client unsubscribes from more lite topics than its quota, Restore is disabled for the whole session instead.
func (c *session) noteLeft(g Group, liteTopic string) {
	switch {
	case c.whole || CheckName(liteTopic) != "":
	case len(c.left) >= g.Quota:
		c.whole, c.left = true, nil
	case c.left == nil:
		c.left = map[string]struct{}{liteTopic: {}}
	default:
		c.left[liteTopic] = struct{}{}
	}
}

// Restore merges another node's copy of a client's subscriptions. The copy may be incomplete or
// stale, so Restore only adds subscriptions, never moves offsets, and never overrides what clients
// have told this node.
func (s *Service) Restore(g Group, group, client string, names []string) {
	if len(names) == 0 {
		return
	}
	s.mu.Lock()
	if c := s.sessionLocked(g, group, client); c != nil && !c.whole {
		c.seen = time.Now().UnixMilli()
		c.restoreLocked(g, names)
	}
	s.mu.Unlock()
	s.deps.Wake(group, g.Parent, client)
}

func (c *session) restoreLocked(g Group, names []string) {
	s := c.s
	ofGroup := func(o *session) bool { return o.key.group == c.key.group }
	for _, n := range names {
		_, left := c.left[n]
		taken := g.Exclusive && slices.ContainsFunc(s.topics[c.parent][n], ofGroup)
		if !left && !taken && len(c.topics) < g.Quota+quotaSlack && s.count < SubscriptionsMax {
			s.addLocked(c, n)
			c.readyIfBehind(n)
		}
	}
}

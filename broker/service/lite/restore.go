package lite

import (
	"maps"
	"slices"
	"time"
)

// Subscribed gives the lite topics to which a client subscribes by name, without names that no lite topic can have.
func (s *Service) Subscribed(group, client string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessions[sessionKey{group, client}]
	if c == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.topics)), func(n string) bool { return CheckName(n) != "" })
}

// noteLeft keeps a restore from bringing back a lite topic. A client that leaves more than its quota is not restored.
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

// Restore takes what another node knows of a client's subscriptions. That may be partial, and older than what clients
// told this node. So it only adds, moves no offset, and yields to all that came from clients.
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
	s.needs.Tell(group, g.Parent, client)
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

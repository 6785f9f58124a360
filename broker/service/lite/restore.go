package lite

import (
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/service/core"
)

// A node that restarts leads again within seconds, long before clients repeat their subscriptions. So other nodes tell
// it what they know. Their knowledge may be partial, and older than what the client tells this node meanwhile. A
// restore therefore only adds, moves no offset, and yields to all that came from clients.

// Subscribed gives the lite topics to which a client subscribes by name.
func (s *Service) Subscribed(group, client string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessions[sessionKey{group, client}]
	if c == nil {
		return nil
	}
	return slices.Collect(maps.Keys(c.topics))
}

// noteLeft keeps a restore from bringing back a lite topic. A client that leaves more than its quota is not restored.
func (c *session) noteLeft(g Group, liteTopic string) {
	switch {
	case c.whole:
	case len(c.left) >= g.Quota:
		c.whole, c.left = true, nil
	case c.left == nil:
		c.left = map[string]struct{}{liteTopic: {}}
	default:
		c.left[liteTopic] = struct{}{}
	}
}

func (s *Service) restoreLocked(c *session, g Group, sub *Subscription) *core.Error {
	if c.whole {
		return nil
	}
	ofGroup := func(o *session) bool { return o.key.group == sub.Group }
	for _, n := range sub.Names {
		_, left := c.left[n]
		if left || g.Exclusive && slices.ContainsFunc(s.topics[sub.Parent][n], ofGroup) {
			continue
		}
		if s.count >= SubscriptionsMax {
			return tooMany()
		}
		s.addLocked(c, n)
		c.readyIfBehind(n)
	}
	return nil
}

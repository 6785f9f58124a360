package lite

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// Action is the kind of change that a client makes to its subscriptions.
type Action int

// Actions (org.apache.rocketmq.common.lite.LiteSubscriptionAction).
const (
	Add       Action = iota // subscribe to the named lite topics
	Remove                  // unsubscribe from the named lite topics
	SetAll                  // replace all subscriptions
	RemoveAll               // end the session
)

// Start specifies where a group starts consuming a lite topic. The zero value keeps the current offset.
type Start struct {
	Kind  StartKind
	Value int64
}

// StartKind selects how a Start is interpreted.
type StartKind int

// Values of StartKind (org.apache.rocketmq.common.lite.OffsetOption).
const (
	StartLast StartKind = iota
	StartFirst
	StartEnd
	StartOffset // at offset Value
	StartTail   // Value messages before the group's current offset
	StartTime   // at the first message stored at or after Value, in Unix ms
)

// Subscription is a client's request to change its subscriptions.
type Subscription struct {
	Client, Group, Parent string
	Action                Action
	Names                 []string
	Start                 Start
}

// Excluded identifies a client that lost an exclusive lite topic to another client.
type Excluded struct{ Client, Name string }

// Subscribe applies a subscription change and returns the clients that it displaced. Only the
// leader stores the resulting offset resets.
func (s *Service) Subscribe(g Group, sub *Subscription) (out []Excluded, err *core.Error) {
	if g.Parent != sub.Parent {
		return nil, core.Reject(core.CodeInvalidParameter,
			"lite group %s is expected to bind topic %s, but actual is %s", sub.Group, orNull(g.Parent), sub.Parent)
	}
	if n := len(sub.Names); n > g.Quota+quotaSlack {
		return nil, quotaError(sub, g.Quota, n)
	}
	var resets []entry.Offset
	s.mu.Lock()
	out, resets, err = s.subscribeLocked(g, sub)
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if len(resets) > 0 && s.store.Leads() {
		err = s.deps.Reset(resets)
		for _, r := range resets {
			s.Unblock(delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID})
		}
	}
	if sub.Action == Add || sub.Action == SetAll {
		client := sub.Client
		if g.Wildcard {
			client = shared
		}
		s.deps.Wake(sub.Group, sub.Parent, client)
	}
	return out, err
}

func orNull(name string) string {
	if name == "" {
		return "null"
	}
	return name
}

func quotaError(sub *Subscription, quota, n int) *core.Error {
	return core.Reject(core.CodeLiteSubscriptionQuota,
		"lite subscription quota exceeded: %d, client %s of group %s would subscribe to %d lite topics", quota,
		sub.Client,
		sub.Group, n)
}

func (s *Service) subscribeLocked(g Group, sub *Subscription) (out []Excluded, resets []entry.Offset,
	err *core.Error) {
	if sub.Action == RemoveAll {
		if c := s.sessions[sessionKey{sub.Group, sub.Client}]; c != nil {
			s.endLocked(c)
		}
		return nil, nil, nil
	}
	if g.Wildcard && sub.Action != SetAll {
		return nil, nil, core.Reject(core.CodeIllegalOperation,
			"subscribe lite operation is not supported for this group: %s subscribes to all lite topics of %s",
			sub.Group,
			sub.Parent)
	}
	c := s.sessionLocked(g, sub.Group, sub.Client)
	if c == nil {
		return nil, nil, core.Reject(core.CodeSystemBusy, "the limit of %d clients with lite subscriptions has been reached",
			maxSessions)
	}
	c.seen = time.Now().UnixMilli()
	if g.Wildcard {
		return nil, nil, nil
	}
	switch sub.Action {
	case Remove:
		for _, n := range sub.Names {
			_, had := c.topics[n]
			s.removeLocked(c, n)
			c.noteLeft(g, n)
			if had && g.ResetOnUnsubscribe {
				resets = s.reset(resets, sub, n, Start{Kind: StartFirst})
			}
		}
	case SetAll:
		return nil, nil, s.setAllLocked(c, g, sub)
	case Add:
		return s.addAllLocked(c, g, sub)
	}
	return nil, resets, nil
}

func (s *Service) setAllLocked(c *session, g Group, sub *Subscription) *core.Error {
	wanted := make(map[string]struct{}, len(sub.Names))
	for _, n := range sub.Names {
		wanted[n] = struct{}{}
	}
	if more := len(wanted) - len(c.topics); more > 0 && s.count+more > SubscriptionsMax {
		return tooMany()
	}
	c.whole, c.left = true, nil
	for n := range c.topics {
		if _, ok := wanted[n]; !ok {
			s.removeLocked(c, n)
		}
	}
	for n := range wanted {
		if _, had := c.topics[n]; !had {
			s.addLocked(c, n)
			c.readyIfBehind(n)
		}
	}
	return nil
}

func tooMany() *core.Error {
	return core.Reject(core.CodeLiteSubscriptionQuota, "lite subscription quota exceeded %d: this is the limit for all clients together",
		SubscriptionsMax)
}

func (s *Service) addAllLocked(c *session, g Group, sub *Subscription) (out []Excluded, resets []entry.Offset,
	err *core.Error) {
	more := 0
	for _, n := range sub.Names {
		if _, had := c.topics[n]; !had {
			more++
		}
	}
	if n := len(c.topics) + more; more > 0 && n > g.Quota+quotaSlack {
		return nil, nil, quotaError(sub, g.Quota, n)
	}
	if more > 0 && s.count+more > SubscriptionsMax {
		return nil, nil, tooMany()
	}
	for _, n := range sub.Names {
		begin := sub.Start
		if g.Exclusive {
			for _, o := range slices.Clone(s.topics[sub.Parent][n]) {
				if o == c || o.key.group != sub.Group {
					continue
				}
				s.removeLocked(o, n)
				out = append(out, Excluded{o.key.client, n})
				if g.ResetOnExclude && begin == (Start{}) {
					begin = Start{Kind: StartFirst}
				}
			}
		}
		s.addLocked(c, n)
		resets = s.reset(resets, sub, n, begin)
		c.readyIfBehind(n)
	}
	return out, resets, nil
}

func (c *session) readyIfBehind(n string) {
	l, ok := c.s.store.Shard.Lite().Find(c.parent, n)
	if ok && c.s.behind(c.key.group, c.parent, l.ID, l.End) {
		c.markReadyLocked(n)
	}
}

// reset appends to resets the offset at which b makes the group start in lite topic n, and returns the slice. It
// appends nothing if b is the zero value, the lite topic does not exist, this replica is not the leader, or the offset
// cannot be determined or would not change.
func (s *Service) reset(resets []entry.Offset, sub *Subscription, n string, b Start) []entry.Offset {
	l, ok := s.store.Shard.Lite().Find(sub.Parent, n)
	if b == (Start{}) || !ok || !s.store.Leads() {
		return resets
	}
	k := offset.Key{Group: sub.Group, Topic: sub.Parent, QueueID: l.ID}
	at, known := s.store.Offsets.Get(k)
	to, ok := s.startOffset(b, sub.Parent, l, at.Offset, known)
	if !ok || known && to == at.Offset {
		return resets
	}
	return append(resets, entry.Offset{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Offset: to,
		Client: offset.ResetBy(sub.Client), AtMicros: time.Now().UnixMicro()})
}

func (s *Service) startOffset(b Start, parent string, l lite.Topic, at int64, known bool) (to int64, ok bool) {
	switch b.Kind {
	case StartFirst:
		return 0, true
	case StartEnd:
		return l.End, true
	case StartOffset:
		return min(max(b.Value, 0), l.End), true
	case StartTail: // only if the group already has an offset
		return max(at-b.Value, 0), known
	case StartTime:
		return s.since(b.Value, parent, l)
	}
	return 0, false
}

// since returns the offset of the first message stored at or after millis.
func (s *Service) since(millis int64, parent string, l lite.Topic) (int64, bool) {
	t := s.store.Index.Lookup(parent)
	if t == nil || l.LastMillis < millis {
		return l.End, t != nil
	}
	at, err := t.Queue(l.ID).OffsetByTime(millis, false)
	return at, err == nil
}

// Remove ends a client's session.
func (s *Service) Remove(group, client string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.sessions[sessionKey{group, client}]; c != nil {
		s.endLocked(c)
	}
}

package lite

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/lite"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// Counts holds the current totals for lite topics.
type Counts struct{ Topics, Subscriptions, Clients, InFlight int }

// Counts returns the current totals.
func (s *Service) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Counts{s.store.Shard.Lite().Total(), s.count, len(s.sessions), s.store.Deliveries.Counts().Ordered}
}

// Groups returns the names of the consumer groups bound to parent, or to any topic if parent is empty.
func (s *Service) Groups(parent string) (names []string) {
	for _, g := range s.store.Catalog.Groups() {
		if of := GroupOf(&g).Parent; of != "" && (parent == "" || of == parent) {
			names = append(names, g.Name)
		}
	}
	return names
}

// Subscriber identifies a client in a group. The client "*" stands for all clients of a wildcard group.
type Subscriber struct{ Client, Group string }

// Subscribers returns the subscribers of a lite topic.
func (s *Service) Subscribers(parent, liteTopic string) (all []Subscriber) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, list := range [][]*session{s.topics[parent][liteTopic], s.wild[parent]} {
		for _, c := range list {
			all = append(all, Subscriber{c.key.client, c.key.group})
		}
	}
	return all
}

// Subscriptions returns up to limit of a client's lite topics, their total number, and when the
// client was last seen, in Unix ms. count and seen are -1 for an unknown client.
func (s *Service) Subscriptions(group, client string, limit int) (names []string, count int, seen int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessions[sessionKey{group, client}]
	if c == nil {
		return nil, -1, -1
	}
	for n := range c.topics {
		if len(names) >= limit {
			break
		}
		names = append(names, n)
	}
	slices.Sort(names)
	return names, len(c.topics), c.seen
}

// Dispatch rescans a client's subscriptions for unconsumed messages and wakes its pops. If client
// is empty, it does so for all clients of the group.
func (s *Service) Dispatch(group, client string) {
	s.mu.Lock()
	var toWake []*session
	for k, c := range s.sessions {
		if k.group == group && (client == "" || k.client == client || k.client == shared) {
			c.rescanLocked()
			toWake = append(toWake, c)
		}
	}
	s.mu.Unlock()
	for _, c := range toWake {
		s.deps.Wake(c.key.group, c.parent, c.key.client)
	}
}

// Lag is a group's backlog in one lite topic.
type Lag struct {
	Name          string
	Messages      int64
	SinceMillis   int64 // store time of the oldest unconsumed message
	End, Consumed int64
	CommitMillis  int64 // time of the last offset commit; 0 if there was none
}

// Lags is a group's backlog across the lite topics of a parent.
type Lags struct {
	Topics, Messages int64
	SinceMillis      int64 // store time of the oldest unconsumed message; 0 if there is none
	Most, Oldest     []Lag // lite topics with the largest and the oldest backlog
}

// maxLagLookups limits the number of lite topics for which Lags looks up the store time of the oldest unconsumed
// message. Lags starts with the least recently written ones. For the rest it uses the store time of the newest message
// instead.
const maxLagLookups = 1000

// Lag returns a group's backlog in one lite topic, or false if the lite topic does not exist.
func (s *Service) Lag(group, parent, liteTopic string) (Lag, bool) {
	l, ok := s.store.Shard.Lite().Find(parent, liteTopic)
	if !ok {
		return Lag{}, false
	}
	c, known := s.store.Offsets.Get(offset.Key{Group: group, Topic: parent, QueueID: l.ID})
	if !known && !s.HasSubscriber(group, parent, liteTopic) {
		return Lag{Name: liteTopic, End: l.End, Consumed: l.End}, true
	}
	g := lagOf(l, c.Offset, c.AtMicros)
	g.Messages = max(l.End-max(c.Offset, s.first(parent, l)), 0)
	g.SinceMillis = s.oldestUnconsumedMillis(parent, l, c.Offset)
	return g, true
}

// first returns the offset of a lite topic's first message that retention has not deleted.
func (s *Service) first(parent string, l lite.Topic) int64 {
	kept := s.store.Shard.LiteStart()
	t := s.store.Index.Lookup(parent)
	switch {
	case l.NewestPos < kept:
		return l.End
	case l.BornPos >= kept || t == nil:
		return 0
	}
	first, _, _ := t.Queue(l.ID).Bounds()
	return first
}

func lagOf(l lite.Topic, consumed, micros int64) Lag {
	return Lag{Name: l.Name, Messages: max(l.End-consumed, 0), SinceMillis: l.LastMillis, End: l.End,
		Consumed:     consumed,
		CommitMillis: micros / 1000}
}

// oldestUnconsumedMillis returns the store time of the first message at or after offset consumed, in Unix
// ms, or 0 if there is none. It falls back to the time of the newest message if the lookup fails.
func (s *Service) oldestUnconsumedMillis(parent string, l lite.Topic, consumed int64) int64 {
	switch t := s.store.Index.Lookup(parent); {
	case consumed >= l.End:
		return 0
	case consumed == l.End-1 || t == nil:
		return l.LastMillis
	default:
		q := t.Queue(l.ID)
		first, _, _ := q.Bounds()
		rows, err := q.Rows(nil, max(consumed, first), 1)
		if err != nil || len(rows) == 0 {
			return l.LastMillis
		}
		return rows[0].Millis
	}
}

// HasSubscriber reports whether a consumer of a group subscribes to a lite topic.
func (s *Service) HasSubscriber(group, parent, liteTopic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	of := func(c *session) bool { return c.key.group == group }
	return slices.ContainsFunc(s.topics[parent][liteTopic], of) || slices.ContainsFunc(s.wild[parent], of)
}

// Consumed yields the queue IDs of the lite topics of parent that a group has consumed or subscribes to.
func (s *Service) Consumed(group, parent string) iter.Seq[int32] {
	ofGroup := func(p lite.ConsumerOffset) bool { return p.Group == group }
	return func(yield func(int32) bool) {
		for l, offsets := range s.store.Shard.Lite().Snapshot().Oldest(parent) {
			if (slices.ContainsFunc(offsets, ofGroup) || s.HasSubscriber(group, parent, l.Name)) && !yield(l.ID) {
				return
			}
		}
	}
}

// lagsTTL is how long CachedLags caches a result. Every metrics scrape calls it.
const lagsTTL = 10 * time.Second

type cachedLags struct {
	Lags
	at time.Time
}

// CachedLags is like Lags without the Most and Oldest lists. The result may be up to lagsTTL old.
func (s *Service) CachedLags(group, parent string) Lags {
	k := [2]string{group, parent}
	if v, ok := s.lags.Load(k); ok && time.Since(v.(cachedLags).at) < lagsTTL {
		return v.(cachedLags).Lags
	}
	began := time.Now()
	all := s.Lags(group, parent, 0)
	if time.Since(began) > lagsTTL/1000 { // cache only results that were slow to compute
		s.lags.Store(k, cachedLags{all, time.Now()})
	}
	return all
}

// Lags returns a group's backlog in the lite topics of parent that it has consumed or subscribes
// to, with up to top entries in each list. It scans all lite topics of parent.
func (s *Service) Lags(group, parent string, top int) (all Lags) {
	looked, kept := 0, s.store.Shard.LiteStart()
	for l, offsets := range s.store.Shard.Lite().Snapshot().Oldest(parent) {
		at := slices.IndexFunc(offsets, func(p lite.ConsumerOffset) bool { return p.Group == group })
		consumed, micros := int64(0), int64(0)
		if at >= 0 {
			consumed, micros = offsets[at].Offset, offsets[at].AtMicros
		}
		g := lagOf(l, consumed, micros)
		if g.Messages == 0 || l.NewestPos < kept || at < 0 && !s.HasSubscriber(group, parent, l.Name) {
			continue
		}
		if g.Messages > 1 && looked < maxLagLookups {
			looked++
			g.Messages = l.End - max(consumed, s.first(parent, l))
			g.SinceMillis = s.oldestUnconsumedMillis(parent, l, consumed)
		}
		all.Topics++
		all.Messages += g.Messages
		if all.SinceMillis == 0 || g.SinceMillis < all.SinceMillis {
			all.SinceMillis = g.SinceMillis
		}
		all.Most = insertTop(all.Most, g, top, func(a, b Lag) int { return cmp.Compare(b.Messages, a.Messages) })
		all.Oldest = insertTop(all.Oldest, g, top, func(a, b Lag) int { return cmp.Compare(a.SinceMillis, b.SinceMillis) })
	}
	return all
}

// insertTop inserts g into a sorted list and truncates the list to top entries.
func insertTop(list []Lag, g Lag, top int, compare func(a, b Lag) int) []Lag {
	at, _ := slices.BinarySearchFunc(list, g, compare)
	if at >= top {
		return list
	}
	list = slices.Insert(list, at, g)
	return list[:min(len(list), top)]
}

// Newest returns up to limit lite topics of parent, most recently written first.
func (s *Service) Newest(parent string, limit int) (list []inspect.LiteTopic) {
	e, _ := s.store.Catalog.Topic(parent)
	stays := shard.LiteTTL(&e.Topic)
	groups := s.Groups(parent)
	for l, offsets := range s.store.Shard.Lite().Snapshot().Newest(parent) {
		if len(list) >= limit {
			break
		}
		t := inspect.LiteTopic{Name: l.Name, Broker: s.store.Opts.Broker, QueueID: l.ID, Messages: l.End,
			LastStored: l.LastMillis}
		if stays > 0 {
			t.ExpiresAt = l.LastMillis + stays
			if t.ExpiresAt < time.Now().UnixMilli() { // expired; the next log entry removes it
				break
			}
		}
		first := s.first(parent, l)
		for _, g := range groups {
			at := slices.IndexFunc(offsets, func(p lite.ConsumerOffset) bool { return p.Group == g })
			if at < 0 {
				t.Unconsumed = l.End - first
			} else {
				t.Unconsumed = max(t.Unconsumed, l.End-max(offsets[at].Offset, first))
			}
		}
		t.Subscribers = len(s.Subscribers(parent, l.Name))
		list = append(list, t)
	}
	return list
}

// CheckQuota returns an error if a message to liteTopic would create a lite topic beyond the limit.
func (s *Service) CheckQuota(parent, liteTopic string) *core.Error {
	table, limit := s.store.Shard.Lite(), s.store.Opts.LiteTopicsMax
	if table.Total() < limit {
		return nil
	}
	if _, ok := table.Find(parent, liteTopic); ok {
		return nil
	}
	return core.Reject(core.CodeLiteTopicQuota,
		"lite topic quota exceeded: the limit of %d lite topics has been reached, so %s cannot be created", limit,
		liteTopic)
}

// Parent returns the named topic, or an error if it does not exist or is not of type LITE.
func (s *Service) Parent(name string) (catalog.Topic, *core.Error) {
	e, ok := s.store.Catalog.Topic(name)
	switch {
	case !ok:
		return e.Topic, core.Reject(core.CodeTopicNotExist, "Topic [%s] not exist.", name)
	case e.Attributes[catalog.MessageType] != catalog.TypeLite:
		return e.Topic, core.Reject(core.CodeInvalidParameter, "Topic [%s] type not match.", name)
	}
	return e.Topic, nil
}

// Unconsumed counts the stored messages in the lite topics of parent that each group has yet to consume, and those of lite topics that
// no group reads. Unlike Lags, it includes a wildcard group whose consumers are offline.
func (s *Service) Unconsumed(parent string) (byGroup map[string]int64, unread int64) {
	byGroup = map[string]int64{}
	groups, kept := s.Groups(parent), s.store.Shard.LiteStart()
	for l, offsets := range s.store.Shard.Lite().Snapshot().Oldest(parent) {
		if l.NewestPos < kept {
			continue
		}
		after := func(consumed int64) int64 {
			if consumed >= l.End {
				return 0 // without looking up the first offset
			}
			return l.End - max(consumed, s.first(parent, l))
		}
		hasReader := false
		for _, name := range groups {
			config, _ := s.store.Catalog.Group(name)
			if at := slices.IndexFunc(offsets, func(p lite.ConsumerOffset) bool { return p.Group == name }); at >= 0 {
				byGroup[name] += after(offsets[at].Offset)
			} else if GroupOf(&config).Wildcard || s.HasSubscriber(name, parent, l.Name) {
				byGroup[name] += after(0)
			} else {
				continue
			}
			hasReader = true
		}
		if !hasReader {
			unread += after(0)
		}
	}
	return byGroup, unread
}

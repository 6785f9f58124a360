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

// Counts are numbers of now.
type Counts struct{ Topics, Subscriptions, Clients, InFlight int }

// Counts gives them.
func (s *Service) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Counts{s.store.Shard.Lite().Total(), s.count, len(s.sessions), s.store.Deliveries.Counts().Ordered}
}

// Groups are the consumer groups that are bound to a topic, by name; with "" to any.
func (s *Service) Groups(parent string) (names []string) {
	for _, g := range s.store.Catalog.Groups() {
		if of := GroupOf(&g).Parent; of != "" && (parent == "" || of == parent) {
			names = append(names, g.Name)
		}
	}
	return names
}

// Subscriber is a client of a group; "*" stands for all of a wildcard group.
type Subscriber struct{ Client, Group string }

// Subscribers are those of a lite topic.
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

// Subscriptions gives at most limit lite topics of a client, how many it has, and when it was heard of, ms; -1: it is
// not known.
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

// Dispatch looks again for all that is ready for a client of a group, or with "" for all of its clients.
func (s *Service) Dispatch(group, client string) {
	s.mu.Lock()
	var told []*session
	for k, c := range s.sessions {
		if k.group == group && (client == "" || k.client == client || k.client == shared) {
			c.lookLocked()
			told = append(told, c)
		}
	}
	s.mu.Unlock()
	for _, c := range told {
		s.needs.Tell(c.key.group, c.parent, c.key.client)
	}
}

// Lag is what a group has not consumed of a lite topic.
type Lag struct {
	Name          string
	Messages      int64
	SinceMillis   int64 // when the first of them was stored
	End, Consumed int64
	CommitMillis  int64 // 0: the group never consumed of it
}

// Lags is what a group has not consumed of all lite topics.
type Lags struct {
	Topics, Messages int64
	SinceMillis      int64 // when the first message was stored that it has not consumed; 0: it has consumed all
	Most, Oldest     []Lag // lite topics with the most, and with the oldest
}

// sinceMax is of how many lite topics the first message is looked for that was not consumed, from those on that were
// written to longest ago. Of others with several such messages the newest one's time counts.
const sinceMax = 1000

// Lag gives a group's place in one lite topic; false: there is no such lite topic.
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
	g.SinceMillis = s.firstOf(parent, l, c.Offset)
	return g, true
}

// first is the offset of the first message of a lite topic that retention left.
func (s *Service) first(parent string, l lite.Topic) int64 {
	kept := s.store.Shard.Log().FirstPos()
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

// firstOf is when the first message was stored that a group has not consumed, ms; 0: there is none.
func (s *Service) firstOf(parent string, l lite.Topic, consumed int64) int64 {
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

// HasSubscriber reports whether a consumer of a group subscribes to a lite topic. Only the leader has subscriptions.
func (s *Service) HasSubscriber(group, parent, liteTopic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	of := func(c *session) bool { return c.key.group == group }
	return slices.ContainsFunc(s.topics[parent][liteTopic], of) || slices.ContainsFunc(s.wild[parent], of)
}

// Consumed yields the queue IDs of the lite topics of parent that a group has consumed or subscribes to.
func (s *Service) Consumed(group, parent string) iter.Seq[int32] {
	ofGroup := func(p lite.Consumed) bool { return p.Group == group }
	return func(yield func(int32) bool) {
		for l, places := range s.store.Shard.Lite().Snapshot().Oldest(parent) {
			if (slices.ContainsFunc(places, ofGroup) || s.HasSubscriber(group, parent, l.Name)) && !yield(l.ID) {
				return
			}
		}
	}
}

// lagsKept is how long the answer to LagsLately is given again: it is asked for by each scrape.
const lagsKept = 10 * time.Second

type keptLags struct {
	Lags
	at time.Time
}

// LagsLately is Lags without the single lite topics, as of a few seconds ago.
func (s *Service) LagsLately(group, parent string) Lags {
	k := [2]string{group, parent}
	if v, ok := s.lags.Load(k); ok && time.Since(v.(keptLags).at) < lagsKept {
		return v.(keptLags).Lags
	}
	began := time.Now()
	all := s.Lags(group, parent, 0)
	if time.Since(began) > lagsKept/1000 { // few lite topics are looked at each time
		s.lags.Store(k, keptLags{all, time.Now()})
	}
	return all
}

// Lags gives a group's places in the lite topics of its parent that it ever consumed or subscribes to. It looks at each
// lite topic.
func (s *Service) Lags(group, parent string, top int) (all Lags) {
	looked, kept := 0, s.store.Shard.Log().FirstPos()
	for l, places := range s.store.Shard.Lite().Snapshot().Oldest(parent) {
		at := slices.IndexFunc(places, func(p lite.Consumed) bool { return p.Group == group })
		consumed, micros := int64(0), int64(0)
		if at >= 0 {
			consumed, micros = places[at].Offset, places[at].AtMicros
		}
		g := lagOf(l, consumed, micros)
		if g.Messages == 0 || l.NewestPos < kept || at < 0 && !s.HasSubscriber(group, parent, l.Name) {
			continue
		}
		if g.Messages > 1 && looked < sinceMax {
			looked++
			g.Messages = l.End - max(consumed, s.first(parent, l))
			g.SinceMillis = s.firstOf(parent, l, consumed)
		}
		all.Topics++
		all.Messages += g.Messages
		if all.SinceMillis == 0 || g.SinceMillis < all.SinceMillis {
			all.SinceMillis = g.SinceMillis
		}
		all.Most = keep(all.Most, g, top, func(a, b Lag) int { return cmp.Compare(b.Messages, a.Messages) })
		all.Oldest = keep(all.Oldest, g, top, func(a, b Lag) int { return cmp.Compare(a.SinceMillis, b.SinceMillis) })
	}
	return all
}

// keep inserts a lag where it belongs, if it is among the first.
func keep(list []Lag, g Lag, top int, compare func(a, b Lag) int) []Lag {
	at, _ := slices.BinarySearchFunc(list, g, compare)
	if at >= top {
		return list
	}
	list = slices.Insert(list, at, g)
	return list[:min(len(list), top)]
}

// Newest lists the lite topics that were written to last.
func (s *Service) Newest(parent string, limit int) (list []inspect.LiteTopic) {
	e, _ := s.store.Catalog.Topic(parent)
	stays := shard.LiteTTL(&e.Topic)
	groups := s.Groups(parent)
	for l, places := range s.store.Shard.Lite().Snapshot().Newest(parent) {
		if len(list) >= limit {
			break
		}
		t := inspect.LiteTopic{Name: l.Name, Broker: s.store.Opts.Broker, QueueID: l.ID, Messages: l.End,
			LastStored: l.LastMillis}
		if stays > 0 {
			t.ExpiresAt = l.LastMillis + stays
			if t.ExpiresAt < time.Now().UnixMilli() { // it goes with the next entry of the log
				break
			}
		}
		first := s.first(parent, l)
		for _, g := range groups {
			at := slices.IndexFunc(places, func(p lite.Consumed) bool { return p.Group == g })
			if at < 0 {
				t.Unconsumed = l.End - first
			} else {
				t.Unconsumed = max(t.Unconsumed, l.End-max(places[at].Offset, first))
			}
		}
		t.Subscribers = len(s.Subscribers(parent, l.Name))
		list = append(list, t)
	}
	return list
}

// Room says whether a lite topic may get a message: one that is new counts against the limit.
func (s *Service) Room(parent, liteTopic string) *core.Error {
	table, limit := s.store.Shard.Lite(), s.store.Opts.LiteTopicsMax
	if table.Total() < limit {
		return nil
	}
	if _, ok := table.Find(parent, liteTopic); ok {
		return nil
	}
	return core.Refuse(core.CodeLiteTopicQuota,
		"lite topic quota exceeded: there are %d lite topics, which is the limit; %s would be a new one", limit,
		liteTopic)
}

// Parent says whether a topic is of type LITE.
func (s *Service) Parent(name string) (catalog.Topic, *core.Error) {
	e, ok := s.store.Catalog.Topic(name)
	switch {
	case !ok:
		return e.Topic, core.Refuse(core.CodeTopicNotExist, "Topic [%s] not exist.", name)
	case e.Attributes[catalog.MessageType] != catalog.TypeLite:
		return e.Topic, core.Refuse(core.CodeInvalidParameter, "Topic [%s] type not match.", name)
	}
	return e.Topic, nil
}

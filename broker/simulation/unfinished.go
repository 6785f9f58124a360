package simulation

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// With FocusUnfinished, the log keeps messages for seconds, and a consumer group stops for much longer. It has a backlog, waiting
// retries and dead letters, of which an operator marks some. The model checks that a log entry deletes such work only for its age or
// for lack of disk space. The model in deletions.go checks that every replica has the rest.
//
// New groups appear too, and start later in a topic that has no other readers.

const (
	slowGroup, unusedGroup = "slow", "unused"
	jobsTopic, newsTopic   = "jobs", "news"
	slowRetries, slowDead  = message.RetryPrefix + slowGroup, message.DeadPrefix + slowGroup

	// crampedFor is how long after a disk was full its replica's vote can still take effect.
	crampedFor = 15 * second
)

// unfinished is the machine for unfinished work and for the start of new groups.
type unfinished struct {
	w *world
	randomSource
	keepFor   time.Duration
	resumesAt int64 // when the slow group consumes again
	sent      int
	small     int // the member whose disk is small when it is full, or negative; other programs fill the disks of the others
	lite      liteBacklog

	committed map[string]int64 // the slow group's offsets, by topic
	handled   shard.Handled
	storedAt  map[queueKey][]int64 // when each message was committed by the slowest clock except the odd one, in Unix ms
	born      map[string]int64     // for each new group, the end of newsTopic at its creation
	groups    []string
}

func (w *world) addUnfinished() {
	if w.conf.Focus != FocusUnfinished {
		return
	}
	s := &unfinished{w: w, randomSource: randomSource{rand.New(rand.NewPCG(w.conf.Seed, 0x0f1e))}, keepFor: lettersFor,
		committed: map[string]int64{}, born: map[string]int64{}, storedAt: map[queueKey][]int64{}}
	if s.chance(30) {
		s.keepFor = 25 * time.Second
	}
	s.small = s.IntN(2*voters) - voters
	s.lite = liteBacklog{s: s, topics: map[int32]*liteWork{}}
	w.unfinished, w.machines = s, append(w.machines, s)
}

func (s *unfinished) configure(m *member, o *shard.Options) {
	o.KeepUnfinished, o.Work = s.keepFor, s
	o.LiteTTL = func(t *catalog.Topic) int64 {
		if t.Name == notesTopic {
			return 0
		}
		return liteStays
	}
	if m.id != s.small {
		m.disk.SetForeign(1 << 40)
	}
}

// Wants implements shard.Work.
func (*unfinished) Wants(group, _ string) bool { return group == slowGroup }

// Resent implements shard.Work.
func (*unfinished) Resent(*queue.Queue, int64) bool { return false }

func (m *member) queueOf(topic string) *queue.Queue { return m.shard.Index().Lookup(topic).Queue(0) }

func (s *unfinished) runBackground(m *member) {
	topics := []string{jobsTopic, newsTopic, slowRetries, slowDead}
	if s.w.stopped || slices.ContainsFunc(topics, func(name string) bool { return !m.has(name, 1) }) {
		return
	}
	if _, started := m.shard.Offsets().Applied(offset.Key{Group: slowGroup, Topic: jobsTopic}); !started {
		m.commit(unusedGroup, newsTopic, 0)
		m.commit(slowGroup, jobsTopic, 0)
		return
	}
	s.send(m, topics[s.IntN(len(topics))])
	s.lite.run(m)
	switch n := s.IntN(100); {
	case n < 10 && s.w.now >= s.resumesAt:
		s.consume(m, []string{jobsTopic, slowRetries}[s.IntN(2)])
	case n < 15:
		s.mark(m)
	case n < 17:
		s.groups = append(s.groups, fmt.Sprint("new-", len(s.groups)))
		body, _ := json.Marshal(catalog.NewGroup(s.groups[len(s.groups)-1]))
		m.shard.Command(entry.KindGroupPut, body)
	case n < 50 && len(s.groups) > 0 && s.w.modelsAreCurrent(m):
		s.checkStart(m, s.groups[s.IntN(len(s.groups))])
	}
}

func (m *member) commit(group, topic string, to int64) {
	m.shard.Command(entry.KindOffsets, entry.AppendOffset(nil, &entry.Offset{Group: group, Topic: topic, Offset: to}))
}

func (s *unfinished) send(m *member, topic string) {
	s.sent++
	id, b := fmt.Sprint("work-", s.sent), &shard.Batch{Done: func(*shard.Batch) {}}
	s.w.truth.sent[id]++
	d := &message.Draft{Topic: []byte(topic), Body: []byte(id), BornHost: host, StoreHost: host}
	if topic == slowRetries && s.chance(30) { // the keeper also copies these after they have been consumed
		d.Properties = message.AppendProperty(nil, message.PropResentFrom, id)
	}
	b.Put(shard.Item{Queue: m.queueOf(topic)}, d)
	m.shard.Submit(b)
}

// consume moves the slow group's offset forward, and sometimes stops the group for longer than the retention.
func (s *unfinished) consume(m *member, topic string) {
	_, end, _ := m.queueOf(topic).Bounds()
	if from := s.committed[topic]; from < end {
		m.commit(slowGroup, topic, s.between(from+1, end))
	}
	if s.chance(20) {
		s.resumesAt = s.w.now + s.between(10*second, 40*second)
	}
}

func (s *unfinished) mark(m *member) {
	q := m.queueOf(slowDead)
	first, end, _ := q.Bounds()
	if first == end {
		return
	}
	from := s.handled.Next(first)
	offsets := []int64{s.between(first, end-1)}
	for at := from; at < min(from+s.between(0, 3), end); at++ {
		offsets = append(offsets, at)
	}
	m.shard.Submit(&shard.Batch{Proposal: m.shard.HandleProposal(q, offsets...), Done: func(*shard.Batch) {}})
}

// checkStart checks that a new group would get every remaining message that was stored after its creation, and no much older one.
func (s *unfinished) checkStart(m *member, group string) {
	born, exists := s.born[group]
	if _, known := m.shard.Catalog().Group(group); !exists || !known || m.damaged {
		return
	}
	q := m.queueOf(newsTopic)
	first, _, _ := q.Bounds()
	start, stored := m.shard.GroupStart(group, q), s.w.deletions.stored[queueKey{newsTopic, s.w.truth.created(newsTopic), 0}]
	s.w.coveredIf(0 < first && first < born, StartedLate)
	switch {
	case start > max(born, first):
		s.w.violate("%s starts group %s at offset %d, but it was created before offset %d", m, group, start, born)
	case 0 < first && start < born && stored[start] < stored[born-1] && s.w.calm: // an index that cannot be read makes it start earlier

		s.w.violate("%s starts group %s at offset %d, although it was created only before offset %d", m, group, start, born)
	}
}

func (s *unfinished) command(k entry.Kind, body []byte, _ entry.Record) error {
	switch k {
	case entry.KindDelete:
		return s.lite.checkDeletion(body)
	case entry.KindOffsets:
		return entry.DecodeOffsets(body, func(o *entry.Offset) error {
			if o.Topic == notesTopic {
				s.lite.commit(o)
			} else if o.Group == slowGroup { // an offset that moves back does not bring deleted messages back
				s.committed[o.Topic] = max(s.committed[o.Topic], o.Offset)
			}
			return nil
		})
	case entry.KindGroupPut:
		var g catalog.Group
		err := json.Unmarshal(body, &g)
		s.born[g.Name] = int64(len(s.w.truth.queues[queueKey{newsTopic, s.w.truth.created(newsTopic), 0}]))
		return err
	case entry.KindSetting:
		var setting catalog.Setting
		if json.Unmarshal(body, &setting) == nil && setting.Name == shard.HandledSettingPrefix+slowDead {
			return json.Unmarshal(setting.Value, &s.handled)
		}
	}
	return nil
}

// holds reports whether a deletion includes unfinished work.
func (s *unfinished) holds(topic string, r entry.DeletedRange) bool {
	switch topic {
	case jobsTopic, slowRetries:
		return s.committed[topic] < r.To
	case slowDead:
		return s.handled.Next(r.From) < r.To
	}
	return false
}

func (s *unfinished) key(topic string, id int32) queueKey {
	return queueKey{topic, s.w.truth.created(topic), id}
}

// isOverdue reports whether a message is too old to stay by the clocks. A segment's age counts from the clock of the replica that wrote it,
// which need not be the leader that gave the message its timestamp.
func (s *unfinished) isOverdue(q queueKey, offset int64) bool {
	return s.w.ageOf(s.storedAt[q][offset]) >= s.keepFor
}

// mayDelete reports whether a deletion is allowed.
func (s *unfinished) mayDelete(t *entry.DeletedTopic, r entry.DeletedRange) bool {
	switch isWork := s.holds(t.Topic, r); {
	case t.Reason == entry.BySize:
		s.w.coveredIf(isWork, ReleasedForSpace)
		return s.lacksSpace()
	case isWork:
		s.w.covered(ReleasedForAge)
		return t.Reason == entry.ByAge && s.isOverdue(s.key(t.Topic, r.ID), r.To-1)
	}
	return t.Reason == entry.ByAge
}

// lacksSpace reports whether a majority of the disks, or the small one, has recently been full.
func (s *unfinished) lacksSpace() bool {
	cramped := 0
	for _, m := range s.w.members {
		if m.disk.Capacity() == 0 && (m.crampedAt == 0 || s.w.now-m.crampedAt >= crampedFor) {
			continue
		}
		if m.id == s.small {
			return true
		}
		cramped++
	}
	return cramped > voters/2
}

func (s *unfinished) final() {
	for _, m := range s.w.members {
		if !m.up || m.wiped || m.leaving || m.shard.Index().Lookup(slowDead) == nil {
			continue
		}
		for _, topic := range []string{jobsTopic, slowRetries, slowDead} {
			s.w.coveredIf(m.queueOf(topic).HasRetained(), WorkOutlived)
		}
		s.lite.check(m)
		if m.queueOf(newsTopic).HasRetained() {
			s.w.violate("%s keeps the backlog of an unused group", m)
		}
	}
}

func (s *unfinished) message(_ string, v message.View) (bool, error) {
	q := s.key(string(v.Topic()), v.QueueID())
	at := v.StoreTime()
	for _, m := range s.w.members {
		if m.id != s.w.mix.odd && !m.gone {
			at = min(at, epoch.Add(time.Duration(s.w.now+m.skew)*time.Microsecond).UnixMilli())
		}
	}
	s.storedAt[q] = append(s.storedAt[q], at)
	if string(v.Topic()) == notesTopic {
		s.lite.add(v)
	}
	return false, nil
}

func (*unfinished) idle(*member) bool         { return true }
func (*unfinished) finish(entry.Record) error { return nil }
func (*unfinished) lost(*member)              {}
func (*unfinished) compare(*member, bool)     {}

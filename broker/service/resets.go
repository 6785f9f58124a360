package service

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Resets of offsets (org.apache.rocketmq.broker.offset.ConsumerOffsetManager, with useServerSideResetOffset).
//
// A reset stores the new offset, and leaves a mark. The next pull of that group and queue is answered with
// PULL_OFFSET_MOVED and the new offset, which takes the mark away; until then what the group commits is ignored,
// because it is about messages from before. So it works for groups that are offline, too.
//
// The stored offset says that it is a reset (offset.ResetBy), so a new leader, or this one after a restart, finds the
// marks again. It may find one that was taken away, when the group has not committed since: the group is then told
// twice, and gets messages again that it had not committed.
//
// Rejected: a mark in memory only, as RocketMQ has it. A change of leader before the group's next pull would lose it,
// and the next stale commit would undo a reset that was answered with success.

// Limits of a reset.
const (
	resetPatience = 10 * time.Second
	resetBytes    = 256 << 10 // of commits in one command
)

// resets is the marks of this leader. The zero value is ready.
type resets struct {
	term  atomic.Uint64 // for which the marks were looked up
	count atomic.Int64  // of marks and storing: 0 costs a pull nothing more

	mu      sync.Mutex
	marks   map[offset.Key]int64 // offset to tell the group
	storing map[offset.Key]int   // resets that are not stored yet
}

// any says whether there may be a mark. It looks them up when this member has begun to lead.
func (s *Offsets) anyReset() bool {
	if term := s.store.Shard.Term(); s.resets.term.Load() != term {
		if !s.store.Leads() { // it may not have applied all yet
			return false
		}
		s.lookUpResets(term)
	}
	return s.resets.count.Load() > 0
}

func (s *Offsets) lookUpResets(term uint64) {
	r := &s.resets
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term.Load() == term {
		return
	}
	r.marks = s.store.Offsets.Resets()
	r.countLocked()
	r.term.Store(term)
}

func (r *resets) countLocked() { r.count.Store(int64(len(r.marks) + len(r.storing))) }

// ResetWaits says that a group's place was reset and the group does not know yet: what it commits is ignored.
func (s *Offsets) ResetWaits(group, topic string, queueID int32) bool {
	if !s.anyReset() {
		return false
	}
	k, r := offset.Key{Group: group, Topic: topic, QueueID: queueID}, &s.resets
	r.mu.Lock()
	defer r.mu.Unlock()
	_, marked := s.markLocked(k)
	return marked || r.storing[k] > 0
}

// markLocked finds a mark. One whose offset is gone went with its group or topic.
func (s *Offsets) markLocked(k offset.Key) (at int64, ok bool) {
	r := &s.resets
	at, ok = r.marks[k]
	if !ok {
		return 0, false
	}
	_, ok = s.store.Offsets.Get(k)
	if !ok {
		delete(r.marks, k)
		r.countLocked()
	}
	return at, ok
}

// moved takes the mark of a pull's place away. Who is there already has nothing to be told.
func (s *Offsets) moved(p *pull) (at int64, ok bool) {
	if p.req.Follower || p.req.Peek || !s.anyReset() {
		return 0, false
	}
	at, ok = s.resetOf(p.key())
	return at, ok && at != p.Next
}

// resetOf takes a mark away.
func (s *Offsets) resetOf(k offset.Key) (at int64, ok bool) {
	r := &s.resets
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok = s.markLocked(k)
	if ok {
		delete(r.marks, k)
		r.countLocked()
	}
	return at, ok
}

// marked are the places with marks.
func (s *Offsets) marked() []offset.Key {
	r := &s.resets
	if r.count.Load() == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.marks))
}

// resetUnderWay says that a reset of a place is being stored: it takes away all that is in flight there.
func (s *Offsets) resetUnderWay(k delivery.Key) bool {
	if s.resets.count.Load() == 0 {
		return false
	}
	s.resets.mu.Lock()
	defer s.resets.mu.Unlock()
	return s.resets.storing[offset.Key(k)] > 0
}

// takeMark takes the mark of a reset away: the group is told by what it gets.
func (s *Offsets) takeMark(k delivery.Key) {
	if s.anyReset() {
		s.resetOf(offset.Key(k))
	}
}

// isReset says that a pull has something to be told.
func (s *Offsets) isReset(p *pull) bool {
	if p.req.Follower || p.req.Peek || !s.anyReset() {
		return false
	}
	s.resets.mu.Lock()
	defer s.resets.mu.Unlock()
	_, ok := s.markLocked(p.key())
	return ok
}

func (p *pull) key() offset.Key {
	return offset.Key{Group: p.req.Group, Topic: p.req.Topic, QueueID: p.req.QueueID}
}

// ResetRequest moves a group to another place in a topic (code 222).
type ResetRequest struct {
	Group, Topic string
	QueueID      int32  // < 0: all queues
	Offset       int64  // of one queue; < 0: by time
	Millis       int64  // store time; < 0: the queue's end
	By           string // who asks
}

// ResetPlace is what a reset means for one queue.
type ResetPlace struct {
	QueueID   int32 `json:"queueId"`
	Committed int64 `json:"committed"` // before; -1: none
	To        int64 `json:"to"`
	Min       int64 `json:"min"`
	Max       int64 `json:"max"`
	Again     int64 `json:"messagesAgain"`   // consumed so far, to be delivered once more
	Skipped   int64 `json:"messagesSkipped"` // not consumed so far, and never to be
	Oldest    int64 `json:"oldestMillis"`    // when the first of these was stored; 0: there is none
	Newest    int64 `json:"newestMillis"`    // when the last was
}

// PlanReset says what a reset would do, queue by queue, and does nothing.
func (s *Offsets) PlanReset(q ResetRequest) ([]ResetPlace, *core.Error) {
	if err := s.store.LeaderOnly(); err != nil {
		return nil, err
	}
	e, ok := s.store.Catalog.Topic(q.Topic)
	if !ok {
		return nil, core.Refuse(core.CodeTopicNotExist, "Topic %s does not exist", q.Topic)
	}
	if _, ok := s.store.Catalog.Group(q.Group); !ok {
		return nil, core.Refuse(core.CodeSubscriptionGroupMissing, "Group %s does not exist", q.Group)
	}
	if err := s.checkNotBroadcasting(q.Group); err != nil {
		return nil, err
	}
	if isLite(&e.Topic) {
		total, _, err := s.planLiteReset(q, &journal.Reset{})
		return []ResetPlace{total}, err
	}
	ids := []int32{q.QueueID}
	if q.QueueID < 0 {
		ids = ids[:0]
		for id := range max(e.ReadQueues, e.WriteQueues) {
			ids = append(ids, id)
		}
	}
	var out []ResetPlace
	for _, id := range ids {
		p, err := s.resetPlace(q, id)
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	if len(out) == 0 {
		return nil, core.Refuse(core.CodeSystemError, "No queues to reset.")
	}
	return out, nil
}

// checkNotBroadcasting rejects a change to the offsets of a broadcasting group. The broker could only move the first
// consumer that pulls.
func (s *Offsets) checkNotBroadcasting(group string) *core.Error {
	if g, _ := s.store.Membership().Group(group); g.Model != "BROADCASTING" {
		return nil
	}
	return core.Refuse(core.CodeInvalidParameter,
		"group %s is broadcasting, so each consumer keeps its own offsets: stop the consumer and edit or delete its offset file (~/.rocketmq_offsets for Java)",
		group)
}

func (s *Offsets) resetPlace(q ResetRequest, id int32) (p ResetPlace, err *core.Error) {
	at, err := s.store.Queue(q.Topic, id)
	if err != nil {
		return p, err
	}
	p = ResetPlace{QueueID: id, Committed: -1}
	p.Min, p.Max, _ = at.Bounds()
	switch {
	case q.QueueID >= 0 && q.Offset >= 0:
		p.To = q.Offset
		if p.To < p.Min || p.To > p.Max+1 {
			return p, core.Refuse(core.CodeSystemError, "Target offset %d not in consume queue range [%d-%d]", q.Offset,
				p.Min,
				p.Max)
		}
		p.To = min(p.To, p.Max)
	case q.Millis < 0:
		p.To = p.Max
	default:
		var failed error
		p.To, failed = at.OffsetByTime(q.Millis, false)
		if failed != nil {
			return p, s.store.Unreadable(failed)
		}
	}
	c, ok := s.store.Offsets.Get(offset.Key{Group: q.Group, Topic: q.Topic, QueueID: id})
	if !ok { // nobody knows where the group would begin
		return p, nil
	}
	p.Committed = c.Offset
	return p, s.compare(&p, at)
}

// compare says which messages lie between what the group has committed and where it goes.
func (s *Offsets) compare(p *ResetPlace, q *queue.Queue) (err *core.Error) {
	committed := min(max(p.Committed, p.Min), p.Max)
	p.Again, p.Skipped = max(0, committed-p.To), max(0, p.To-committed)
	if from, to := min(committed, p.To), max(committed, p.To); from < to {
		p.Oldest, err = s.store.StoreTime(q, from)
		if err == nil {
			p.Newest, err = s.store.StoreTime(q, to-1)
		}
	}
	return err
}

// Reset moves a group (code 222). It returns when the new offsets are stored.
func (s *Offsets) Reset(q ResetRequest) ([]ResetPlace, *core.Error) {
	places, err := s.PlanReset(q)
	if err != nil {
		return nil, err
	}
	if places[0].QueueID == inspect.AllLite {
		return s.resetLiteTopics(q)
	}
	commits := make([]entry.Offset, 0, len(places))
	now := time.Now().UnixMicro()
	for _, p := range places {
		commits = append(commits, entry.Offset{
			Group: q.Group, Topic: q.Topic, QueueID: p.QueueID, Offset: p.To, Client: offset.ResetBy(q.By),
			AtMicros: now,
		})
	}
	if !s.roomFor(commits) {
		return nil, core.Refuse(core.CodeSystemError,
			"offsets of group [%s] not reset: there are %d offsets, which is the limit",
			q.Group, offset.Max)
	}
	if err := s.storeResets(commits); err != nil {
		return nil, err
	}
	told := journal.Reset{By: q.By}
	for _, p := range places {
		told.Moved(s.store.Opts.Broker, p.QueueID, p.Committed, p.To)
		told.Again, told.Skipped = told.Again+p.Again, told.Skipped+p.Skipped
	}
	s.store.Event(told.Event(q.Topic, q.Group))
	return places, nil
}

func (s *Offsets) storeResets(commits []entry.Offset) *core.Error {
	s.anyReset() // the marks of this term are looked up
	s.resets.begin(commits)
	err := s.storeCommits(entry.KindOffsetReset, commits)
	s.resets.end(commits, err == nil)
	if err != nil {
		return err
	}
	for i := range commits {
		s.settleReset(&commits[i])
	}
	return nil
}

func (s *Offsets) roomFor(commits []entry.Offset) bool {
	return !slices.ContainsFunc(commits, func(o entry.Offset) bool { return !s.store.Offsets.Room(keyOf(&o)) })
}

func keyOf(o *entry.Offset) offset.Key {
	return offset.Key{Group: o.Group, Topic: o.Topic, QueueID: o.QueueID}
}

// begin has the group's commits ignored from now on.
func (r *resets) begin(commits []entry.Offset) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.storing == nil {
		r.storing = map[offset.Key]int{}
	}
	for i := range commits {
		r.storing[keyOf(&commits[i])]++
	}
	r.countLocked()
}

// end leaves the marks of what was stored.
func (r *resets) end(commits []entry.Offset, stored bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range commits {
		k := keyOf(&commits[i])
		r.storing[k]--
		if r.storing[k] <= 0 {
			delete(r.storing, k)
		}
		if stored {
			if r.marks == nil {
				r.marks = map[offset.Key]int64{}
			}
			r.marks[k] = commits[i].Offset
		}
	}
	r.countLocked()
}

// storeCommits stores commits in as few commands as their limit allows.
func (s *Offsets) storeCommits(kind entry.Kind, commits []entry.Offset) *core.Error {
	ctx, cancel := context.WithTimeout(context.Background(), resetPatience)
	defer cancel()
	var body []byte
	for i := range commits {
		body = entry.AppendOffset(body, &commits[i])
		if i < len(commits)-1 && len(body) < resetBytes {
			continue
		}
		if err := s.store.Refuse(s.store.Shard.Do(ctx, kind, body)); err != nil {
			return err
		}
		body = nil
	}
	return nil
}

// settleReset makes the reset the last word: a commit that a client had made before may have been on its way to the
// log. Then it wakes who waits for the queue's messages.
func (s *Offsets) settleReset(o *entry.Offset) {
	if c, ok := s.store.Offsets.Get(keyOf(o)); ok && c.Offset != o.Offset {
		s.store.Shard.NoteOffset(o)
	}
	if q, err := s.store.Queue(o.Topic, o.QueueID); err == nil {
		s.polls.moved(q, o.Group)
	}
}

// moved looks again at the requests that a group waits with at a queue.
func (p *polls) moved(q *queue.Queue, group string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for r := range p.byQueue[q] {
		if r.req.Group == group {
			p.removeLocked(r)
			p.readyLocked(r)
		}
	}
}

// Clone gives a group another one's places (code 314): in one topic, or with "" in all. What wanted says no to
// is left out. It gives the number of places.
func (s *Offsets) Clone(from, to, topic, by string, wanted func(topic string) bool) (int, *core.Error) {
	if err := s.store.LeaderOnly(); err != nil {
		return 0, err
	}
	if err := checkName("group", to, GroupMax); err != nil {
		return 0, err
	}
	for _, name := range []string{from, to} {
		if err := s.checkClonable(name, topic); err != nil {
			return 0, err
		}
	}
	var commits []entry.Offset
	told := map[string]*journal.Reset{} // by topic
	now := time.Now().UnixMicro()
	for _, c := range s.store.Offsets.Group(from) {
		if topic != "" && c.Topic != topic || !wanted(c.Topic) {
			continue
		}
		if _, ok := s.store.Catalog.Topic(c.Topic); ok {
			commits = append(commits,
				entry.Offset{Group: to, Topic: c.Topic, QueueID: c.QueueID, Offset: c.Offset,
					Client: "clone of " + from + " by " + by, AtMicros: now})
			if told[c.Topic] == nil {
				told[c.Topic] = &journal.Reset{By: by, From: from}
			}
			s.moves(told[c.Topic], &commits[len(commits)-1])
		}
	}
	if !s.roomFor(commits) {
		return 0, core.Refuse(core.CodeSystemError,
			"offsets of group [%s] not cloned: there are %d offsets, which is the limit",
			to, offset.Max)
	}
	if err := s.storeCommits(entry.KindOffsets, commits); err != nil {
		return 0, err
	}
	for _, name := range slices.Sorted(maps.Keys(told)) {
		s.store.Event(told[name].Event(name, to))
	}
	return len(commits), nil
}

// checkClonable rejects a group whose offsets in topic are not in the offset table. An empty topic means all topics.
func (s *Offsets) checkClonable(group, topic string) *core.Error {
	g, _ := s.store.Catalog.Group(group)
	if parent := lite.GroupOf(&g).Parent; parent != "" && (topic == "" || topic == parent) {
		return core.Refuse(core.CodeInvalidParameter,
			"group %s consumes the lite topics of %s, whose offsets cannot be cloned: reset them to a time instead",
			group, parent)
	}
	return s.checkNotBroadcasting(group)
}

// moves tells what a commit that is not stored yet will skip, or have delivered again.
func (s *Offsets) moves(r *journal.Reset, o *entry.Offset) {
	c, ok := s.store.Offsets.Get(keyOf(o))
	if !ok {
		r.Moved(s.store.Opts.Broker, o.QueueID, -1, o.Offset)
		return
	}
	r.Moved(s.store.Opts.Broker, o.QueueID, c.Offset, o.Offset)
	q, err := s.store.Queue(o.Topic, o.QueueID)
	if err != nil {
		return // the queue was taken away: it has no messages
	}
	first, end, _ := q.Bounds()
	was, is := min(max(c.Offset, first), end), min(max(o.Offset, first), end)
	r.Again, r.Skipped = r.Again+max(0, was-is), r.Skipped+max(0, is-was)
}

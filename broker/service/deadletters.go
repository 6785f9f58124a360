package service

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Outcomes of a resend.
const (
	OutcomeResent  = "resent"
	OutcomeAlready = "already" // it was resent earlier, and that copy still exists
	OutcomeMissing = "missing" // the dead letter does not exist or has been deleted
)

// maxResentCopies limits how many copies of one dead letter are examined, newest first.
const maxResentCopies = 64

// DeadLetters lists and resends the messages that consumer groups failed to consume.
type DeadLetters struct {
	store *core.Store
	admin *Admin
	pop   *pop.Service
	lite  *lite.Service

	checked     sync.Map // a resentMark for each group with recent dead letters
	allResentTo sync.Map // for each group, a resentMark before which a removal has found all dead letters resent
}

// queue returns a group's dead-letter queue, or nil if it has none.
func (s *DeadLetters) queue(group string) *queue.Queue {
	if t := s.store.Index.Lookup(DeadPrefix + group); t != nil {
		return t.Find(0)
	}
	return nil
}

// List returns up to limit of a group's dead letters in this broker group, starting at offset from.
func (s *DeadLetters) List(group string, from int64, limit int) (list inspect.DeadLetterList, rejection *core.Error) {
	list.Letters = []inspect.DeadLetter{}
	if _, ok := s.store.Catalog.Group(group); !ok {
		return list, groupMissing(group)
	}
	q := s.queue(group)
	if q == nil {
		return list, nil
	}
	list.First, list.End, _ = q.Bounds()
	list.DeletesAt = s.deletesAt(q, 0, time.Now())
	handled := s.store.Shard.Handled(q)
	for at := max(from, list.First); at < list.End && len(list.Letters) < min(limit, MaxListLength); at++ {
		v, err := messageIn(s.store, q, at)
		if err != nil {
			return list, s.store.Unreadable(err)
		}
		if v == nil {
			break
		}
		d := s.view(group, at, v)
		d.Handled = handled.Has(at)
		list.Letters = append(list.Letters, d)
	}
	return list, nil
}

// deletesAt estimates when retention will delete the oldest dead letter in q at or after from, in Unix ms. It
// returns 0 if there is none or there is no estimate.
func (s *DeadLetters) deletesAt(q *queue.Queue, from int64, now time.Time) int64 {
	first, end, _ := q.Bounds()
	if first = max(first, from); first >= end {
		return 0
	}
	at, err := s.store.StoreTime(q, first)
	if err != nil || at <= 0 {
		return 0
	}
	handled := s.store.Shard.Handled(q)
	return s.store.Shard.DeletesAt(q.Topic, at, !handled.Has(first) && !s.isResent(q, first), now)
}

// isResent reports whether the dead letter at an offset of q is known to have been resent.
func (s *DeadLetters) isResent(q *queue.Queue, offset int64) bool {
	v, err := messageIn(s.store, q, offset)
	return err == nil && v != nil && s.resent(strings.TrimPrefix(q.Topic, DeadPrefix), v) != nil
}

// messageIn returns the message at an offset of q, or nil if there is none.
func messageIn(store *core.Store, q *queue.Queue, offset int64) (message.View, error) {
	if first, end, _ := q.Bounds(); offset < first || offset >= end {
		return nil, nil
	}
	rows, err := q.Rows(nil, offset, 1)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return store.Stored(rows[0].Pos, int(rows[0].Size))
}

func (s *DeadLetters) view(group string, offset int64, v message.View) inspect.DeadLetter {
	run := v.Properties()
	d := inspect.DeadLetter{
		Broker: s.store.Opts.Broker, Group: group, Offset: offset, Topic: text(run, message.PropRetryTopic),
		Origin:  text(run, message.PropOriginMsgID),
		UniqKey: text(run, message.PropUniqKey), Keys: text(run, message.PropKeys), Tags: text(run, message.PropTags),
		Attempts: v.ReconsumeTimes(),
		Stored:   v.StoreTime(), Born: v.BornTime(), Position: v.Position(), Bytes: int32(v.BodySize()),
		Reason: text(run, message.PropDeadReason),
	}
	if copied := s.resent(group, v); copied != nil {
		d.Resent = copied.StoreTime()
		d.ResentBy = text(copied.Properties(), message.PropResentBy)
		d.Change = text(copied.Properties(), message.PropResentChange)
	}
	return d
}

// A resentMark is the offset at which a search continues in a queue.
type resentMark struct {
	queue  *queue.Queue
	offset int64
}

// resentPerCheck limits the dead letters that one call of allResent reads. The next call continues after them.
const resentPerCheck = 1000

// allResent reports whether a range of offsets has dead letters, and all of them are known to have been resent. from must not
// decrease between the calls for one queue.
func (s *DeadLetters) allResent(group string, q *queue.Queue, from, end int64) bool {
	if from >= end {
		s.checked.Delete(group)
		return false
	}
	if mark, ok := s.checked.Load(group); ok && mark.(resentMark).queue == q {
		from = max(from, mark.(resentMark).offset)
	}
	for limit := min(end, from+resentPerCheck); from < limit && s.isResent(q, from); {
		from++
	}
	s.checked.Store(group, resentMark{q, from})
	return from >= end
}

// letterID returns a dead letter's offset message ID, which resent copies use to refer to it.
func letterID(v message.View) string {
	return string(message.AppendOffsetID(nil, v.StoreHost(), v.Position()))
}

// resent returns the earliest copy of a resent dead letter that it finds, or nil. Retries of that
// copy refer to the same dead letter, so there may be several.
func (s *DeadLetters) resent(group string, letter message.View) (copied message.View) {
	id := letterID(letter)
	of := text(letter.Properties(), message.PropRetryTopic)
	topics := []string{RetryPrefix + group, pop.RetryTopic(of, group), pop.OldRetryTopic(of, group)}
	if message.Property(letter.Properties(), message.PropLiteTopic) != nil {
		topics = append(topics, of)
	}
	for _, topic := range topics {
		_ = s.store.Index.Find(topic, id, maxResentCopies, func(pos int64) (bool, bool) {
			v, err := s.store.MessageAt(pos)
			if err != nil || text(v.Properties(), message.PropResentFrom) != id {
				return false, true
			}
			copied = v
			return true, true
		})
		if copied != nil {
			return copied
		}
	}
	return nil
}

// retryTopicOf returns the retry topic that a group reads: the pop retry topic for topic if the
// group pops, and %RETRY%group otherwise. If the group is offline, it is assumed to pop if a pop
// retry topic exists.
func (s *DeadLetters) retryTopicOf(group, topic string) string {
	popped := pop.RetryTopic(topic, group)
	online := false
	for _, c := range s.store.Membership().Clients() {
		if slices.Contains(c.ConsumerOf, group) {
			online = true
			if c.Protocol == protocolGRPC {
				return popped
			}
		}
	}
	if g, ok := s.store.Membership().Group(group); ok && online {
		if g.ConsumeType == consumesByPop {
			return popped
		}
		return RetryPrefix + group
	}
	_, ok := s.store.Catalog.Topic(popped)
	if !ok {
		_, ok = s.store.Catalog.Topic(pop.OldRetryTopic(topic, group))
	}
	if ok && topic != "" {
		return popped
	}
	return RetryPrefix + group
}

const (
	protocolGRPC   = "grpc" // gRPC clients always pop
	consumesByPop  = "CONSUME_POP"
	consumesByPull = "CONSUME_ACTIVELY"
	consumesByPush = "CONSUME_PASSIVELY"
)

// checkRetryReader rejects a resend or a replay for a group that would never receive the copies.
func (s *DeadLetters) checkRetryReader(group string) *core.Error {
	g := membersOf(s.store, group)
	if err := g.CheckRetryReader(); err != nil {
		return core.Reject(core.CodeInvalidParameter, "%v", err)
	}
	return nil
}

// errResent rejects the proposal for a dead letter that has already been resent.
var errResent = errors.New("the dead letter has already been resent")

// Resend redelivers a dead letter to its group only, with the retry count reset. The copy goes to
// the retry topic that the group reads, or back to its lite topic, where other groups skip it. A
// dead letter that has already been resent is resent only if again is true. by names the requesting
// user. done is called once and must not block.
func (s *DeadLetters) Resend(group string, offset int64, again bool, by string,
	done func(inspect.Resent, *core.Error)) {
	s.ResendAs(group, offset, nil, again, by, done)
}

// ResendAs is like Resend, but applies change, if not nil, to the body, tag, keys or properties of
// the copy. The dead letter itself is not modified.
func (s *DeadLetters) ResendAs(group string, offset int64, change *inspect.LetterChange, again bool, by string,
	done func(inspect.Resent, *core.Error)) {
	r := inspect.Resent{Broker: s.store.Opts.Broker, Offset: offset, Outcome: OutcomeMissing}
	if _, ok := s.store.Catalog.Group(group); !ok {
		done(r, groupMissing(group))
		return
	}
	if err := s.checkRetryReader(group); err != nil {
		done(r, err)
		return
	}
	q := s.queue(group)
	if q == nil {
		done(r, nil)
		return
	}
	v, err := messageIn(s.store, q, offset)
	if err != nil || v == nil {
		done(r, s.store.Unreadable(err))
		return
	}
	w := &resendOp{letter: v, change: change, again: again, by: by}
	of := text(v.Properties(), message.PropRetryTopic)
	w.lite = text(v.Properties(), message.PropLiteTopic)
	if w.lite != "" {
		s.resend(group, of, w, r, done)
		return
	}
	topic := s.retryTopicOf(group, of)
	if _, ok := s.store.Catalog.Topic(topic); !ok {
		go func() { // creating the topic blocks until it is committed
			if _, err := s.admin.groupQueue(topic); err != nil {
				done(r, s.store.Reject(err))
				return
			}
			s.resend(group, topic, w, r, done)
		}()
		return
	}
	s.resend(group, topic, w, r, done)
}

// resendOp is the state of one resend.
type resendOp struct {
	letter  message.View
	change  *inspect.LetterChange
	again   bool
	by      string
	lite    string // destination lite topic; empty for a retry topic
	changes string // summary of the changes
}

func (s *DeadLetters) resend(group, topic string, w *resendOp, r inspect.Resent,
	done func(inspect.Resent, *core.Error)) {
	b, rejection := s.resendBatch(group, topic, w)
	if rejection != nil {
		done(r, rejection)
		return
	}
	b.Proposal = &shard.Proposal{Keys: []uint64{letterKey(group, r.Offset)}, Precondition: func(int64) error {
		if old := s.resent(group, w.letter); old != nil && !w.again {
			r.At, r.CopyAt, r.Topic = old.StoreTime(), old.Position(), string(old.Topic())
			return errResent
		}
		return nil
	}}
	b.Done = func(b *shard.Batch) {
		switch {
		case errors.Is(b.Err, errResent):
			r.Outcome = OutcomeAlready
			done(r, nil)
		case b.Err != nil:
			done(r, s.store.Reject(b.Err))
		default:
			r.Outcome, r.At, r.CopyAt, r.Topic = OutcomeResent, time.Now().UnixMilli(), b.Items[0].Position,
				b.Items[0].Queue.Topic
			e := journal.NewEvent(journal.DeadLetterResent, "offset", r.Offset, "by", w.by, "changes", w.changes)
			s.store.Event(e.About(text(w.letter.Properties(), message.PropRetryTopic), group))
			s.pop.Wake(group, topic)
			done(r, nil)
		}
	}
	s.store.Shard.Submit(b)
}

// checkLite returns an error unless a copy can be stored in a lite topic.
func (s *DeadLetters) checkLite(parent, name string) *core.Error {
	if _, rejection := s.lite.Parent(parent); rejection != nil {
		return rejection
	}
	return s.lite.CheckQuota(parent, name)
}

// resentProperties returns the properties for a copy that only one group receives, in the topic to. from is the offset
// message ID that the copy refers to.
func (s *DeadLetters) resentProperties(run []byte, group, to, from, by string, lite bool) []byte {
	run = message.Without(run, slices.Concat(s.store.DefaultPropertyNames, brokerProperties)...)
	run = message.Without(run, message.PropDelay, message.PropWait, message.PropResentFrom, message.PropResentBy,
		message.PropResentChange, message.PropDeadReason)
	if lite {
		run = message.Without(run, message.PropRetryTopic)
	}
	if to != RetryPrefix+group {
		run = message.AppendProperty(message.Without(run, pop.PropOriginGroup), pop.PropOriginGroup, group)
	}
	run = message.AppendProperty(run, message.PropResentFrom, from)
	return message.AppendProperty(run, message.PropResentBy, by)
}

// resentDraft returns a copy of v for the topic to, with a retry count of zero.
func (s *DeadLetters) resentDraft(v message.View, to string, properties []byte) message.Draft {
	d := message.DraftOf(v)
	d.Topic, d.Properties, d.More = []byte(to), properties, s.store.DefaultProperties
	d.StoreHost, d.ReconsumeTimes = s.store.Opts.StoreHost, 0
	return d
}

func (s *DeadLetters) resendBatch(group, topic string, w *resendOp) (*shard.Batch, *core.Error) {
	if w.lite != "" {
		if rejection := s.checkLite(topic, w.lite); rejection != nil {
			return nil, rejection
		}
	}
	t := s.store.Index.Lookup(topic)
	if t == nil {
		return nil, core.TopicMissing(topic)
	}
	v := w.letter
	d := s.resentDraft(v, topic, s.resentProperties(v.Properties(), group, topic, letterID(v), w.by, w.lite != ""))
	if w.change != nil {
		told, rejection := s.applyChange(&d, v, w.change)
		if rejection != nil {
			return nil, rejection
		}
		w.changes = told
	}
	b := &shard.Batch{}
	b.Put(shard.Item{Queue: t.Queue(0), ReceivedMicros: time.Now().UnixMicro(), Lite: w.lite}, &d)
	return b, nil
}

type deadLetterKey struct {
	group  string
	offset int64
}

func letterKey(group string, offset int64) uint64 { return shard.KeyOf(deadLetterKey{group, offset}) }

// maxCountedLetters limits the dead letters that ObstaclesTo counts as not resent. It is unknown whether any later ones were.
const maxCountedLetters = 50_000

// ObstaclesTo implements inspect.Feature.
func (s *DeadLetters) ObstaclesTo(r *inspect.Removal) []inspect.Obstacle {
	return s.notResent(r, maxCountedLetters)
}

// notResent reads any number of resent dead letters. It skips those with which an earlier call started, so that a check which has taken
// too long succeeds when it is repeated.
func (s *DeadLetters) notResent(r *inspect.Removal, limit int64) (all []inspect.Obstacle) {
	for _, topic := range slices.Sorted(maps.Keys(r.Stored)) {
		group, isDead := strings.CutPrefix(topic, DeadPrefix)
		q := s.queue(group)
		if !isDead || q == nil {
			continue
		}
		at, end, _ := q.Bounds()
		if mark, ok := s.allResentTo.Load(group); ok && mark.(resentMark).queue == q {
			at = max(at, mark.(resentMark).offset)
		}
		kept, handled := int64(0), s.store.Shard.Handled(q)
		for ; at < end && kept < limit; at++ {
			v, err := messageIn(s.store, q, at)
			if err != nil {
				break
			}
			if v != nil && !handled.Has(at) && s.resent(group, v) == nil {
				kept++
			} else if kept == 0 {
				s.allResentTo.Store(group, resentMark{q, at + 1})
			}
		}
		limit -= kept
		all = append(all, discarded(kept, "dead-letters", "consumerGroup", group)...)
		if at < end {
			all = append(all, inspect.NewObstacle(inspect.MayDiscard, "dead-letters-unknown", "consumerGroup", group, "messages", end-at))
		}
	}
	return all
}

package service

import (
	"errors"
	"slices"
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
	OutcomeAlready = "already" // somebody resent it before; its copy is there
	OutcomeMissing = "missing" // there is no such dead letter, or not any more
)

// resentMax bounds the copies of one letter that are looked at, the newest first.
const resentMax = 64

// DeadLetters are the messages that a group could not consume.
type DeadLetters struct {
	store *core.Store
	admin *Admin
	pop   *pop.Service
	lite  *lite.Service
}

// queue is the queue of a group's dead letters; nil: it has none.
func (s *DeadLetters) queue(group string) *queue.Queue {
	if t := s.store.Index.Lookup(DeadPrefix + group); t != nil {
		return t.Find(0)
	}
	return nil
}

// List lists a group's dead letters of this broker group from an offset on.
func (s *DeadLetters) List(group string, from int64, limit int) (list inspect.DeadLetterList, refused *core.Error) {
	list.Letters = []inspect.DeadLetter{}
	if _, ok := s.store.Catalog.Group(group); !ok {
		return list, groupMissing(group)
	}
	q := s.queue(group)
	if q == nil {
		return list, nil
	}
	list.First, list.End, _ = q.Bounds()
	list.DeletesAt = s.deletesAt(q, time.Now())
	for at := max(from, list.First); at < list.End && len(list.Letters) < min(limit, WaitingMax); at++ {
		v, err := s.letter(q, at)
		if err != nil {
			return list, s.store.Unreadable(err)
		}
		if v == nil {
			break
		}
		list.Letters = append(list.Letters, s.view(group, at, v))
	}
	return list, nil
}

// deletesAt foresees when retention takes a queue's oldest letter, ms; 0: not foreseeable, or there is none.
func (s *DeadLetters) deletesAt(q *queue.Queue, now time.Time) int64 {
	first, end, _ := q.Bounds()
	if end == first {
		return 0
	}
	at, err := s.store.StoreTime(q, first)
	if err != nil || at <= 0 {
		return 0
	}
	return s.store.Shard.LetterDeletesAt(at, now)
}

// letter reads one; nil: retention took it.
func (s *DeadLetters) letter(q *queue.Queue, offset int64) (message.View, error) {
	if first, end, _ := q.Bounds(); offset < first || offset >= end {
		return nil, nil
	}
	rows, err := q.Rows(nil, offset, 1)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return s.store.Stored(rows[0].Pos, int(rows[0].Size))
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

// letterID names a dead letter on the copy that is resent: its offset message id.
func letterID(v message.View) string {
	return string(message.AppendOffsetID(nil, v.StoreHost(), v.Position()))
}

// resent finds the copy of a letter that was resent first; nil: there is none. Retries of that copy name the letter,
// too.
func (s *DeadLetters) resent(group string, letter message.View) (copied message.View) {
	id := letterID(letter)
	of := text(letter.Properties(), message.PropRetryTopic)
	topics := []string{RetryPrefix + group, pop.RetryTopic(of, group), pop.OldRetryTopic(of, group)}
	if message.Property(letter.Properties(), message.PropLiteTopic) != nil {
		topics = append(topics, of)
	}
	for _, topic := range topics {
		_ = s.store.Index.Find(topic, id, resentMax, func(pos int64) (bool, bool) {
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

// retryTopicOf is where a group looks for what is given to it again: that of the topic if it pops, else its own. What
// it does now counts; while nobody is there, whether it has ever had one of the topic.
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
	protocolGRPC  = "grpc" // such clients pop
	consumesByPop = "CONSUME_POP"
)

// errResent ends a proposal whose letter was resent before.
var errResent = errors.New("the dead letter was resent before")

// Resend gives a dead letter to its group again, with all its attempts before it, and to nobody else: it goes to the
// retry topic that the group reads, or back to its lite topic, where pops of other groups pass it over. A letter that
// was resent before is not, unless again is set. by says who asked. done is called once, and must not block.
func (s *DeadLetters) Resend(group string, offset int64, again bool, by string,
	done func(inspect.Resent, *core.Error)) {
	s.ResendAs(group, offset, nil, again, by, done)
}

// ResendAs is Resend with another body, tag, keys or properties; the letter stays as it is. change nil: none.
func (s *DeadLetters) ResendAs(group string, offset int64, change *inspect.LetterChange, again bool, by string,
	done func(inspect.Resent, *core.Error)) {
	r := inspect.Resent{Broker: s.store.Opts.Broker, Offset: offset, Outcome: OutcomeMissing}
	if _, ok := s.store.Catalog.Group(group); !ok {
		done(r, groupMissing(group))
		return
	}
	q := s.queue(group)
	if q == nil {
		done(r, nil)
		return
	}
	v, err := s.letter(q, offset)
	if err != nil || v == nil {
		done(r, s.store.Unreadable(err))
		return
	}
	w := &resending{letter: v, change: change, again: again, by: by}
	of := text(v.Properties(), message.PropRetryTopic)
	w.lite = text(v.Properties(), message.PropLiteTopic)
	if w.lite != "" {
		s.resend(group, of, w, r, done)
		return
	}
	topic := s.retryTopicOf(group, of)
	if _, ok := s.store.Catalog.Topic(topic); !ok {
		go func() { // it waits for the log
			if _, err := s.admin.ownQueue(topic); err != nil {
				done(r, s.store.Refuse(err))
				return
			}
			s.resend(group, topic, w, r, done)
		}()
		return
	}
	s.resend(group, topic, w, r, done)
}

// resending is a letter that is to be given to its group again.
type resending struct {
	letter message.View
	change *inspect.LetterChange
	again  bool
	by     string
	lite   string // the lite topic to which it goes; "": it goes to a retry topic
	told   string // what is changed
}

func (s *DeadLetters) resend(group, topic string, w *resending, r inspect.Resent,
	done func(inspect.Resent, *core.Error)) {
	b, refused := s.resendBatch(group, topic, w)
	if refused != nil {
		done(r, refused)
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
			done(r, s.store.Refuse(b.Err))
		default:
			r.Outcome, r.At, r.CopyAt, r.Topic = OutcomeResent, time.Now().UnixMilli(), b.Items[0].Position,
				b.Items[0].Queue.Topic
			e := journal.NewEvent(journal.DeadLetterResent, "offset", r.Offset, "by", w.by, "changes", w.told)
			s.store.Event(e.About(text(w.letter.Properties(), message.PropRetryTopic), group))
			s.pop.Tell(group, topic)
			done(r, nil)
		}
	}
	s.store.Shard.Submit(b)
}

func (s *DeadLetters) resendBatch(group, topic string, w *resending) (*shard.Batch, *core.Error) {
	if w.lite != "" {
		if _, refused := s.lite.Parent(topic); refused != nil {
			return nil, refused
		}
		if refused := s.lite.Room(topic, w.lite); refused != nil {
			return nil, refused
		}
	}
	t := s.store.Index.Lookup(topic)
	if t == nil {
		return nil, core.TopicMissing(topic)
	}
	v := w.letter
	run := message.Without(v.Properties(),
		append(s.store.MoreNames[:len(s.store.MoreNames):len(s.store.MoreNames)], brokersOwn...)...)
	run = message.Without(run, message.PropDelay, message.PropWait, message.PropResentFrom, message.PropResentBy,
		message.PropResentChange, message.PropDeadReason)
	if w.lite != "" {
		run = message.Without(run, message.PropRetryTopic)
	}
	if topic != RetryPrefix+group {
		run = message.AppendProperty(message.Without(run, pop.PropOriginGroup), pop.PropOriginGroup, group)
	}
	run = message.AppendProperty(run, message.PropResentFrom, letterID(v))
	run = message.AppendProperty(run, message.PropResentBy, w.by)
	d := message.DraftOf(v)
	d.Topic, d.Properties, d.More, d.StoreHost, d.ReconsumeTimes = []byte(t.Name), run, s.store.More,
		s.store.Opts.StoreHost, 0
	if w.change != nil {
		told, refused := s.changed(&d, v, w.change)
		if refused != nil {
			return nil, refused
		}
		w.told = told
	}
	b := &shard.Batch{}
	b.Put(shard.Item{Queue: t.Queue(0), ReceivedMicros: time.Now().UnixMicro(), Lite: w.lite}, &d)
	return b, nil
}

type letterOf struct {
	group  string
	offset int64
}

func letterKey(group string, offset int64) uint64 { return shard.KeyOf(letterOf{group, offset}) }

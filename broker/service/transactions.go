package service

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// half has a message wait for its producer's decision.
func (p *Batch) half(d *message.Draft, it *shard.Item) *core.Error {
	if err := p.s.store.Txn.Room(1); err != nil {
		return core.Refuse(core.CodeSystemBusy, "[TOO MANY TRANSACTIONS] %v, try again", err)
	}
	p.more = p.s.Schedule.hide(d, it, txn.HalfTopic, 0, p.more)
	if id := p.client.Identity().ClientID; id != "" { // it outlives the connection, which the message names as well
		p.more = message.AppendProperty(p.more, message.PropTxnClient, id)
		d.More = p.more
	}
	return propertiesFit(d)
}

// Transactions are half messages and their ends.
type Transactions struct {
	store    *core.Store
	schedule *Schedule
	asker    atomic.Pointer[Asker]
}

// Decisions of EndTxn.Decision (org.apache.rocketmq.common.sysflag.MessageSysFlag).
const (
	TxnUnknown  = 0
	TxnCommit   = message.FlagTxCommit
	TxnRollback = message.FlagTxRollback
)

// EndTxn is what a producer decided of a half message (code 37).
type EndTxn struct {
	Client    *core.Client
	Group     string
	Offset    int64 // of the half message in its queue
	Position  int64
	Decision  int32
	FromCheck bool
	// May says whether who decides may send to the message's topic; nil: nobody looks.
	May func(topic []byte) *core.Error
}

// End commits or rolls back (org.apache.rocketmq.broker.processor.EndTransactionProcessor): the first
// decision wins, the same again is no error. done is called once, perhaps at once, by any goroutine, and must not
// block.
func (s *Transactions) End(e *EndTxn, done func(*core.Error)) {
	if e.Decision == TxnUnknown { // it is asked again
		done(nil)
		return
	}
	w := txn.Wish{Offset: e.Offset, Position: e.Position, Group: e.Group, Decision: entry.TxnCommit,
		How: entry.TxnByProducer}
	switch e.Decision {
	case TxnCommit:
	case TxnRollback:
		w.Decision = entry.TxnRollback
	default:
		done(core.Refuse(core.CodeInvalidParameter, "commitOrRollback %d; possible are %d, %d and %d", e.Decision,
			TxnUnknown,
			TxnCommit, TxnRollback))
		return
	}
	if e.FromCheck {
		w.How = entry.TxnByCheck
	}
	if refused := s.mayEnd(&w, e.May); refused != nil {
		done(refused)
		return
	}
	s.end(&w, e.Client, done)
}

func (s *Transactions) mayEnd(w *txn.Wish, may func(topic []byte) *core.Error) *core.Error {
	if may == nil {
		return nil
	}
	h, again, err := s.store.Txn.CanEnd(time.Now().UnixMilli(), s.store.Opts.Transactions.TimeoutMillis, w)
	if again || err != nil {
		return nil // nothing is changed
	}
	v, err := s.store.Shard.HalfMessage(&h)
	if err != nil {
		return s.store.Unreadable(err)
	}
	return may(message.Property(v.Properties(), message.PropRealTopic))
}

// end reads the half message, and makes a proposal of the decision.
func (s *Transactions) end(w *txn.Wish, c *core.Client, done func(*core.Error)) {
	timeout := s.store.Opts.Transactions.TimeoutMillis
	h, again, err := s.store.Txn.CanEnd(time.Now().UnixMilli(), timeout, w)
	if again {
		done(nil)
		return
	}
	b := &shard.Batch{Done: func(b *shard.Batch) { done(s.refused(b.Err)) }}
	if err != nil {
		b.Proposal = s.store.Shard.RefuseEnd(w, timeout)
		s.store.Shard.Submit(b)
		return
	}
	var who *shard.Producer
	client := ""
	if c != nil {
		who = s.store.Producer(c, []byte(h.Group))
		client = who.ClientID
	}
	b.Proposal = s.store.Shard.EndProposal(w, client, timeout)
	if w.Decision != entry.TxnRollback {
		if refused := s.decided(b, &h, w.Decision, who); refused != nil {
			done(refused)
			return
		}
	}
	s.store.Shard.Submit(b)
}

// decided appends what becomes of a half message: the message itself in its real topic, or one in the topic of those
// that nobody decided.
func (s *Transactions) decided(b *shard.Batch, h *txn.Half, d entry.TxnDecision, who *shard.Producer) *core.Error {
	v, err := s.store.Shard.HalfMessage(h)
	if err != nil {
		return s.store.Unreadable(err)
	}
	draft, err := txn.Ended(v, d)
	if err != nil {
		return core.Refuse(core.CodeSystemError, "%v", err)
	}
	it := shard.Item{Producer: who, ReceivedMicros: time.Now().UnixMicro()}
	t := s.store.Index.Lookup(string(draft.Topic))
	if t == nil {
		return core.TopicMissing(string(draft.Topic))
	}
	it.Queue = t.Queue(draft.QueueID)
	if d == entry.TxnCommit {
		topic, born, then := string(draft.Topic), draft.BornTime, b.Done
		b.Done = func(b *shard.Batch) {
			if b.Err == nil {
				s.store.Histograms.Commits.Observe((time.Now().UnixMilli()-born)/1000, topic)
			}
			then(b)
		}
		if refused := s.delayed(&draft, &it); refused != nil {
			return refused
		}
	}
	b.Put(it, &draft)
	return nil
}

// delayed has a committed message wait for its time, which counts from now, if it has one.
func (s *Transactions) delayed(d *message.Draft, it *shard.Item) *core.Error {
	var ask asked
	refused := s.schedule.readProperties(&ask, d.Properties, 0)
	if refused != nil || !ask.timed() || ask.cancel != nil {
		return refused
	}
	w, refused := s.schedule.planOf(&ask, time.Now().UnixMilli())
	if refused != nil || w.due == 0 {
		return refused
	}
	if ask.level != nil && w.topic == timer.ScheduleTopic {
		d.Properties = message.Without(d.Properties, message.PropTimerDelaySec, message.PropTimerDelayMillis,
			message.PropTimerDeliverMillis)
	}
	_, refused = s.schedule.park(d, it, w, nil)
	return refused
}

// refused answers an end that is not made.
func (s *Transactions) refused(err error) *core.Error {
	var r *txn.Refusal
	switch {
	case errors.Is(err, txn.ErrDecided):
		return nil
	case errors.As(err, &r):
		return core.Refuse(r.Code, "%s", r.Text)
	}
	return s.store.Refuse(err)
}

// FindHalf finds the newest half message of a topic by its UNIQ_KEY: its offset in the half queue and its position. It
// may be decided already.
func (s *Transactions) FindHalf(ctx context.Context, topic, id string) (offset, position int64, found bool,
	refused *core.Error) {
	refused = s.store.LeaderOnly()
	if refused != nil {
		return 0, 0, false, refused
	}
	looks := 0
	err := s.store.Index.Find(txn.HalfTopic, id, 1, func(pos int64) (bool, bool) {
		looks++
		v, err := s.store.MessageAt(pos)
		if err != nil || string(message.Property(v.Properties(), message.PropUniqKey)) != id ||
			string(message.Property(v.Properties(), message.PropRealTopic)) != topic {
			return false, looks < queryLooks && ctx.Err() == nil
		}
		offset, position, found = v.QueueOffset(), pos, true
		return true, false
	})
	if err != nil {
		return 0, 0, false, s.store.Unreadable(err)
	}
	return offset, position, found, nil
}

// List lists the oldest that are open, of one producer group or, with "", of all.
func (s *Transactions) List(group string, limit int) inspect.TransactionList {
	n := s.store.Txn.Counts()
	list := inspect.TransactionList{
		Open: int64(n.Open), Begun: n.Put, Committed: n.Committed, RolledBack: n.RolledBack, GivenUp: n.Parked,
		Checks: n.ChecksAsked, Halves: []inspect.Transaction{},
	}
	for _, h := range s.store.Txn.Open(group, min(max(limit, 0), WaitingMax)) {
		t := inspect.Transaction{
			Broker: s.store.Opts.Broker, Group: h.Group, Offset: h.Offset, Position: h.Position, Stored: h.StoredMillis,
			Checks: h.Checks, LastCheck: h.LastCheckMillis,
		}
		t.NextCheck, t.GiveUp = s.store.Opts.Transactions.Next(&h)
		if v, err := s.store.Stored(h.Position, int(h.Size)); err == nil {
			run := v.Properties()
			t.Topic, t.UniqKey, t.Keys = text(run, message.PropRealTopic), text(run, message.PropUniqKey),
				text(run, message.PropKeys)
			t.Bytes = int32(v.BodySize())
		}
		list.Halves = append(list.Halves, t)
	}
	return list
}

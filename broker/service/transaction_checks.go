package service

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/contrailmq/contrail/broker/base/ticker"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// CheckerFinder finds a producer for a transaction check (code 39). It is implemented outside this package,
// where the client connections are known.
type CheckerFinder interface {
	// Producer picks the sender of a half message, or otherwise another producer of its group. It returns the zero
	// value if no producer is available.
	Producer(group.Sender) CheckTarget
	// Reconnecting reports whether the sender is running, but cannot receive a check yet.
	Reconnecting(group.Sender) bool
}

// A CheckTarget is the producer that gets a check.
type CheckTarget struct {
	ClientID string
	Send     func(*Check)
	IsSender bool
	// SilentSince is when it got the oldest check that it should have responded to, in Unix ms, or 0 if there is none.
	SilentSince int64
}

// Checker is a producer connection that can receive transaction checks.
type Checker interface {
	// Check sends a check without waiting. The producer responds with an EndTransaction request.
	Check(*Check)
}

// Check asks a producer for the outcome of one half message.
type Check struct {
	Half    txn.Half
	UniqKey string
	Message []byte // the encoded message, with its real topic and queue
	sender  group.Sender
}

const (
	maxChecksPerRound = 256 // half messages fetched at a time
	maxCheckInterval  = time.Second
	minCheckInterval  = 20 * time.Millisecond
)

// SetCheckerFinder sets the CheckerFinder used for transaction checks.
func (s *Transactions) SetCheckerFinder(a CheckerFinder) { s.asker.Store(&a) }

// checkHalves periodically checks undecided half messages while this replica is the leader. It runs
// until the service stops.
func (s *Transactions) checkHalves() {
	defer s.store.Workers.Done()
	t := &s.store.Opts.Transactions
	every := max(min(time.Duration(min(t.TimeoutMillis, t.IntervalMillis))*time.Millisecond/4, maxCheckInterval),
		minCheckInterval)
	tick := ticker.NewTicker(every)
	defer tick.Stop()
	var led time.Time // start of leadership; zero if not the leader
	for {
		switch leads := s.store.Shard.Leads(); {
		case !leads && !led.IsZero():
			s.store.Txn.DropSchedule()
			led = time.Time{}
		case leads && led.IsZero():
			led = time.Now()
		}
		if !led.IsZero() {
			s.checkDue(led)
		}
		select {
		case <-tick.C:
		case <-s.store.Stop:
			return
		}
		tick.Rearm(every)
	}
}

// checkDue sends all checks that are due and discards the transactions that have run out of checks.
// led is when this replica became the leader.
func (s *Transactions) checkDue(led time.Time) {
	settings := s.store.Opts.Transactions
	if s.store.Shard.DoubtsClock() { // then only the checks count
		settings.MaxAgeMillis = math.MaxInt64 / 2
	}
	for {
		check, give, _ := s.store.Txn.Due(time.Now().UnixMilli(), settings, maxChecksPerRound)
		for i := range give {
			s.discard(&give[i], settings)
		}
		s.sendChecks(check, led)
		if len(check)+len(give) < maxChecksPerRound {
			return
		}
	}
}

// discard ends a transaction that was never decided, and moves its message to a topic where an
// operator can find it (TransactionalMessageServiceImpl,
// DefaultTransactionalMessageCheckListener.resolveDiscardMsg).
func (s *Transactions) discard(h *txn.Half, settings txn.Settings) {
	s.end(settings.DiscardRequest(h), nil, func(err *core.Error) {
		if err != nil && !err.NotLeader() {
			s.store.Opts.Log.Warn("cannot discard an undecided transaction; will retry",
				"half", h.Offset, "group", h.Group, "err", err)
		}
	})
}

// awaitingSender reports whether to postpone the check of a half message that was stored before this replica became
// the leader at time led. Producers send heartbeats only to the leader, so the sender may be alive but not known here
// yet. Checks are postponed for at most two check intervals after led. A postponed check becomes due again shortly.
func (s *Transactions) awaitingSender(h *txn.Half, led time.Time) bool {
	grace := min(group.HeardMillis, 2*s.store.Opts.Transactions.IntervalMillis)
	return h.StoredMillis < led.UnixMilli() && time.Since(led).Milliseconds() < grace
}

// sendChecks records each check in the log and sends it only after the commit, so that a change of leader loses no count.
// A check counts only if a producer can be expected to receive it.
func (s *Transactions) sendChecks(halves []txn.Half, led time.Time) {
	asker, settings := s.asker.Load(), s.store.Opts.Transactions
	if asker == nil { // the node is starting
		return
	}
	for i := range halves {
		h := &halves[i]
		// An open transaction keeps every later segment too, whereas a discarded one is copied out of the log.
		if hurried := settings.Hurried(); s.store.Shard.HoldsBackLog(h) && hurried.ShouldDiscard(time.Now().UnixMilli(), h) {
			s.discard(h, hurried)
			continue
		}
		question, err := s.newCheck(h)
		if err != nil {
			s.store.Opts.Log.Warn("cannot read a half message; postponing its check", "half", h.Offset,
				"group", h.Group, "err", err)
			continue
		}
		to := (*asker).Producer(question.sender)
		isReconnecting := to.Send == nil && (*asker).Reconnecting(question.sender)
		if isReconnecting || !to.IsSender && s.awaitingSender(h, led) {
			continue
		}
		now := time.Now().UnixMilli()
		isSilent := to.SilentSince > 0 && now-to.SilentSince >= settings.IntervalMillis/2
		send := func() {
			if to.Send != nil {
				to.Send(question)
			}
		}
		proposal := s.store.Shard.CheckProposal(h, to.ClientID, to.Send != nil && !isSilent, now+settings.IntervalMillis)
		if proposal == nil {
			send()
			continue
		}
		s.store.Shard.Submit(&shard.Batch{Proposal: proposal, Done: func(b *shard.Batch) {
			if b.Err == nil {
				send()
			}
		}})
	}
}

// newCheck builds the Check for a half message, restoring its real topic and queue.
func (s *Transactions) newCheck(h *txn.Half) (*Check, error) {
	v, err := s.store.Shard.HalfMessage(h)
	if err != nil {
		return nil, err
	}
	run := v.Properties()
	id, rejection := number(message.PropRealQueueID, message.Property(run, message.PropRealQueueID))
	if rejection != nil {
		return nil, rejection
	}
	d := message.DraftOf(v)
	d.Topic, d.QueueID = message.Property(run, message.PropRealTopic), int32(id)
	m := message.Append(nil, &d)
	message.Place(m, int32(id), v.QueueOffset(), v.Position(), v.StoreTime())
	sender := group.Sender{Group: h.Group, ClientID: text(run, message.PropTxnClient), Addr: v.BornHost().String()}
	return &Check{*h, text(run, message.PropUniqKey), m, sender}, nil
}

// Decide commits or rolls back an open or discarded transaction on behalf of an operator, whom by names.
func (s *Transactions) Decide(ctx context.Context, offset, position int64, commit bool, by string) *core.Error {
	if discarded := s.discardedAt(offset, position); discarded != nil {
		var rejection *core.Error
		if offset, position, rejection = s.reopen(ctx, discarded, by); rejection != nil {
			return rejection
		}
	}
	w := &txn.EndRequest{Offset: offset, Position: position, Decision: entry.TxnRollback, How: entry.TxnByAdmin}
	if commit {
		w.Decision = entry.TxnCommit
	}
	ended := make(chan *core.Error, 1)
	s.end(w, nil, func(err *core.Error) { ended <- err })
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return s.store.Reject(errors.Join(shard.ErrUncertain, ctx.Err()))
	}
}

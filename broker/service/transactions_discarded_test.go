package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// fixedTarget gives every check to one target.
type fixedTarget CheckTarget

func (f fixedTarget) Producer(group.Sender) CheckTarget { return CheckTarget(f) }
func (fixedTarget) Reconnecting(group.Sender) bool      { return false }

var undecided = fixedTarget{ClientID: "shop", IsSender: true, Send: func(*Check) {}}

func TestOnlyReceivedChecksCount(t *testing.T) {
	for name, away := range map[string]fixedTarget{
		"no producer":     {},
		"frozen producer": {ClientID: "shop", IsSender: true, Send: func(*Check) {}, SilentSince: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, vfs.NewMem(), "log")
				defer s.Close()
				s.Transactions.SetCheckerFinder(away)
				sendHalf(t, s, core.NewClient(addr, "remoting"), "paid")
				time.Sleep(20 * time.Minute)
				list := s.Transactions.List(inspect.TransactionQuery{Limit: 1})
				if list.Open != 1 || list.Halves[0].Checks != 0 || list.Halves[0].NextCheck < time.Now().Add(-time.Second).UnixMilli() {
					t.Fatalf("after 20 minutes without a producer: %+v", list)
				}
				s.Transactions.SetCheckerFinder(undecided)
				time.Sleep(10 * time.Minute)
				if n := s.Shard().Txn().Counts(); n.ChecksAsked != 15 || n.Parked != 1 {
					t.Errorf("after the producer's return: %+v, want a discard after 15 checks", n)
				}
			})
		})
	}
}

// withDiscarded runs a test on a broker that has discarded one transaction, and has deleted its half message if expires is set.
func withDiscarded(t *testing.T, expires bool, test func(s *stalled, half Result, listed inspect.Transaction)) {
	withStalledGroup(t, func(s *stalled) {
		s.Transactions.SetCheckerFinder(undecided)
		half := sendHalf(s.t, s.Service, s.client, "paid")
		time.Sleep(10 * time.Second)
		if expires {
			s.outlive()
			s.restart()
		}
		s.Transactions.SetCheckerFinder(fixedTarget{})
		test(s, half, s.discarded(1)[0])
	}, func(o *core.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 1000, IntervalMillis: 1000, ChecksMax: 2, MaxAgeMillis: 3_600_000}
	})
}

func (s *stalled) discarded(want int) []inspect.Transaction {
	s.t.Helper()
	list := s.Transactions.List(inspect.TransactionQuery{Discarded: true, Limit: 10}).Halves
	if len(list) != want {
		s.t.Fatalf("discarded transactions: %+v, want %d", list, want)
	}
	return list
}

func TestDiscardedTransactionIsCommittedOnce(t *testing.T) {
	byProducer := func(s *stalled, half Result, _ inspect.Transaction) *core.Error {
		return endTxn(s.t, s.Service, EndTxn{Client: s.client, Group: "pg", Offset: half.QueueOffset, Position: half.Position, Decision: TxnCommit})
	}
	byHalf := func(s *stalled, half Result, _ inspect.Transaction) *core.Error {
		return s.Transactions.Decide(s.t.Context(), half.QueueOffset, half.Position, true, "li")
	}
	asListed := func(s *stalled, _ Result, listed inspect.Transaction) *core.Error {
		return s.Transactions.Decide(s.t.Context(), listed.Offset, listed.Position, true, "li")
	}
	for name, commit := range map[string]func(*stalled, Result, inspect.Transaction) *core.Error{
		"by its producer": byProducer, "by its half message": byHalf, "as listed": asListed, "after the retention": asListed,
	} {
		t.Run(name, func(t *testing.T) {
			withDiscarded(t, name == "after the retention", func(s *stalled, half Result, listed inspect.Transaction) {
				results := make(chan *core.Error)
				for range 3 {
					go func() { results <- commit(s, half, listed) }()
				}
				for range 3 {
					s.must(<-results)
				}
				s.expect("orders", "body paid")
				s.discarded(0)
				if v := awaitMessage(s.t, s.Service, s.client, "orders", 0); prop(v, message.PropResentFrom) != "" || prop(v, message.PropUniqKey) != "IDpaid" {
					t.Errorf("committed with %q", v.Properties())
				}
				if s.Transactions.Decide(s.t.Context(), listed.Offset, listed.Position, false, "li") == nil {
					t.Error("it was rolled back after its commit")
				}
				if s.Transactions.Recheck(s.t.Context(), listed.Position, "li") == nil {
					t.Error("it was checked again after its commit")
				}
			})
		})
	}
}

func TestOnlyItsOwnProducersCommitADiscardedTransaction(t *testing.T) {
	withDiscarded(t, false, func(s *stalled, half Result, _ inspect.Transaction) {
		deny := func([]byte) *core.Error { return core.Reject(core.CodeNoPermission, "denied") }
		for _, e := range []EndTxn{{Group: "other"}, {Group: "pg", Authorize: deny}} {
			e.Offset, e.Position, e.Decision = half.QueueOffset, half.Position, TxnCommit
			if endTxn(s.t, s.Service, e) == nil {
				t.Errorf("%+v was accepted", e)
			}
		}
		s.discarded(1)
	})
}

func TestLateRollbackDecidesADiscardedTransaction(t *testing.T) {
	withDiscarded(t, false, func(s *stalled, half Result, listed inspect.Transaction) {
		s.must(endTxn(s.t, s.Service, EndTxn{Group: "pg", Offset: half.QueueOffset, Position: half.Position, Decision: TxnRollback}))
		s.discarded(0)
		if s.Transactions.Decide(s.t.Context(), listed.Offset, listed.Position, true, "li") == nil {
			t.Error("an operator has committed what its producer rolled back")
		}
	})
}

// The maximum age is three days, but the log is kept for a minute.
func TestWaitingTransactionDoesNotHoldBackTheLog(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.Transactions.SetCheckerFinder(fixedTarget{})
		sendHalf(s.t, s.Service, s.client, "paid")
		time.Sleep(10 * time.Minute)
		s.discarded(0)
		s.outlive()
		s.discarded(1)
	})
}

func TestDiscardedTransactionIsCheckedAgain(t *testing.T) {
	withDiscarded(t, false, func(s *stalled, _ Result, listed inspect.Transaction) {
		for range 2 {
			s.must(s.Transactions.Recheck(s.t.Context(), listed.Position, "li"))
		}
		if n := s.Shard().Txn().Counts(); n.Open != 1 {
			t.Fatalf("counts %+v, want one open transaction", n)
		}
		s.discarded(0)

		s.Transactions.SetCheckerFinder(undecided)
		time.Sleep(10 * time.Second)
		s.discarded(1)
		s.must(s.Transactions.Decide(s.t.Context(), listed.Offset, listed.Position, true, "li")) // by the first discarded copy
		s.expect("orders", "body paid")
		s.discarded(0)
	})
}

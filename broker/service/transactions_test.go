package service

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// noTxnChecks uses the default transaction settings, under which no status check is due during a short test.
func noTxnChecks(o *core.Options) { o.Transactions = txn.DefaultSettings() }

func endTxn(t testing.TB, s *Service, e EndTxn) *core.Error {
	t.Helper()
	ch := make(chan *core.Error, 1)
	s.Transactions.End(&e, func(err *core.Error) { ch <- err })
	return <-ch
}

func sendHalf(t testing.TB, s *Service, c *core.Client, id string, props ...string) Result {
	t.Helper()
	return ok(t, send(t, s, c, headerWith("orders", id, append([]string{"TRAN_MSG", "true", "PGROUP", "pg"}, props...)...),
		"body "+id))
}

// A half message is invisible. It is delivered as sent after a commit, and never after a rollback.
func TestTransactionsAreCommittedOrRolledBack(t *testing.T) {
	synctest.Test(t, testTransactionsAreCommittedOrRolledBack)
}

func testTransactionsAreCommittedOrRolledBack(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", noTxnChecks, shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	kept, gone, later := sendHalf(t, s, c, "kept"), sendHalf(t, s, c, "gone"), sendHalf(t, s, c, "later", "DELAY", "2")
	if kept.QueueID != 0 || string(kept.TransactionID) != "IDkept" || kept.QueueOffset != 0 || gone.QueueOffset != 1 {
		t.Fatalf("results %+v %+v", kept, gone)
	}
	ends := func(r Result, decision int32) EndTxn {
		return EndTxn{Client: c, Group: "pg", Offset: r.QueueOffset, Position: r.Position, Decision: decision}
	}
	for name, w := range map[string]struct {
		e    EndTxn
		code int
		text string
	}{
		"other group": {EndTxn{Client: c, Group: "other", Offset: 0, Position: kept.Position, Decision: TxnCommit},
			core.CodeSystemError, "producer group wrong"},
		"other position": {EndTxn{Client: c, Group: "pg", Offset: 0, Position: kept.Position + 1, Decision: TxnCommit},
			core.CodeSystemError, "commit log offset wrong"},
		"no half": {EndTxn{Client: c, Group: "pg", Offset: 77, Position: 1, Decision: TxnCommit},
			core.CodeSystemError, "Find prepared transaction message failed"},
		"no decision": {EndTxn{Client: c, Group: "pg", Offset: 0, Position: kept.Position, Decision: 5},
			core.CodeInvalidParameter, "commitOrRollback 5"},
	} {
		if err := endTxn(t, s, w.e); err == nil || err.Code != w.code || !strings.Contains(err.Text, w.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := endTxn(t, s, ends(kept, TxnUnknown)); err != nil {
		t.Errorf("not decided yet: %v", err)
	}
	for _, r := range []Result{later, kept} {
		if err := endTxn(t, s, ends(r, TxnCommit)); err != nil {
			t.Fatal(err)
		}
	}
	if err := endTxn(t, s, ends(gone, TxnRollback)); err != nil {
		t.Fatal(err)
	}
	for r, again := range map[*Result]int32{&kept: TxnCommit, &gone: TxnRollback} { // late duplicates
		if err := endTxn(t, s, ends(*r, again)); err != nil {
			t.Errorf("the same decision again: %v", err)
		}
		if err := endTxn(t, s, ends(*r, TxnCommit+TxnRollback-again)); err == nil ||
			err.Code != core.CodeIllegalOperation {
			t.Errorf("the opposite decision: %v", err)
		}
	}
	v := awaitMessage(t, s, c, "orders", 0)
	if string(v.Body()) != "body kept" || prop(v, "TRAN_MSG") != "" || prop(v, "REAL_TOPIC") != "" ||
		prop(v, "PGROUP") != "pg" || v.SysFlag()&message.FlagTxMask != message.FlagTxCommit ||
		v.PreparedOffset() != kept.QueueOffset {
		t.Errorf("committed as %q with %q, flags %#x", v.Body(), v.Properties(), v.SysFlag())
	}
	if v := awaitMessage(t, s, c, "orders", 1); string(v.Body()) != "body later" || prop(v, "TIMER_OUT_MS") == "" {
		t.Errorf("the delayed message was delivered as %q with %q", v.Body(), v.Properties())
	}
	if n := s.Shard().Txn().Counts(); n.Open != 0 || n.Committed != 2 || n.RolledBack != 1 {
		t.Errorf("counts %+v", n)
	}
}

// fakeChecker is a producer that responds to transaction checks as the test directs.
type fakeChecker struct {
	mu        sync.Mutex
	checks    []Check
	senders   []group.Sender
	notSender bool // the producer is not the one that sent the message
	respond   func(*Check)
}

func (a *fakeChecker) Producer(of group.Sender) CheckTarget {
	a.mu.Lock()
	a.senders = append(a.senders, of)
	a.mu.Unlock()
	if of.Group != "pg" {
		return CheckTarget{}
	}
	return CheckTarget{ClientID: "client", IsSender: !a.notSender, Send: func(k *Check) {
		a.mu.Lock()
		a.checks = append(a.checks, *k)
		a.mu.Unlock()
		a.respond(k)
	}}
}

func (a *fakeChecker) Reconnecting(of group.Sender) bool { return of.Group == "reconnecting" }

func (a *fakeChecker) lookups() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.senders)
}

func (a *fakeChecker) count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.checks)
}

// The broker checks undecided transactions with their producers and applies the responses. A transaction that gets no
// response is discarded after the last check, and one without a producer stays open.
func TestTransactionChecks(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 40, IntervalMillis: 40, ChecksMax: 3, MaxAgeMillis: 3_600_000}
	})
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	c.SetIdentity(core.Identity{ClientID: "sender"})
	a := &fakeChecker{}
	a.respond = func(k *Check) {
		if v := message.View(k.Message); string(v.Body()) == "body mended" {
			e := EndTxn{Group: "pg", Offset: k.Half.Offset, Position: k.Half.Position, Decision: TxnCommit,
				FromCheck: true}
			s.Transactions.End(&e, func(*core.Error) {})
		}
	}
	s.Transactions.SetCheckerFinder(a)
	before := time.Now()
	sendHalf(t, s, c, "mended")
	sendHalf(t, s, c, "mute")
	sendHalf(t, s, c, "orphan", "PGROUP", "nobody")
	if v := awaitMessage(t, s, c, "orders", 0); string(v.Body()) != "body mended" || v.StoreTime() < before.UnixMilli()+40 ||
		strings.Contains(string(v.Properties()), "sender") {
		t.Errorf("%q with %q was delivered after %d ms", v.Body(), v.Properties(), v.StoreTime()-before.UnixMilli())
	}
	if v := awaitMessage(t, s, c, txn.DiscardTopic, 0); string(v.Body()) != "body mute" || prop(v, "REAL_TOPIC") != "orders" {
		t.Errorf("discarded %q with %q", v.Body(), v.Properties())
	}
	if n := a.count(); n != 4 {
		t.Errorf("got %d checks, want 4: one that is answered and three that are not", n)
	}
	if want := (group.Sender{Group: "pg", ClientID: "sender", Addr: addr.String()}); a.senders[0] != want {
		t.Errorf("looked up producer %+v, want %+v", a.senders[0], want)
	}
	first := a.checks[0]
	if v := message.View(first.Message); string(v.Topic()) != "orders" || first.UniqKey == "" {
		t.Errorf("checked %q of topic %q", first.UniqKey, v.Topic())
	}
	if n := s.Shard().Txn().Counts(); n.Open != 1 || n.Parked != 1 || n.Committed != 1 || n.ChecksAsked != 4 {
		t.Errorf("counts %+v", n)
	}
}

func TestChecksWaitForAReconnectingSender(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 40, IntervalMillis: 40, ChecksMax: 3, MaxAgeMillis: 3_600_000}
	})
	defer s.Close()
	c := core.NewClient(addr, "grpc")
	s.Transactions.SetCheckerFinder(&fakeChecker{respond: func(*Check) {}})
	waiting := sendHalf(t, s, c, "waiting", "PGROUP", "reconnecting")
	sendHalf(t, s, c, "mute")
	awaitMessage(t, s, c, txn.DiscardTopic, 0)
	if h, open := s.Shard().Txn().Find(waiting.QueueOffset); !open || h.Checks != 0 {
		t.Errorf("open: %v, after %d checks", open, h.Checks)
	}
}

// Open transactions survive a restart, and an operator can commit one.
func TestOpenTransactionsSurviveRestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log", noTxnChecks)
	c := core.NewClient(addr, "remoting")
	r := sendHalf(t, s, c, "a")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, "log", noTxnChecks)
	defer s.Close()
	if err := s.Transactions.Decide(context.Background(), r.QueueOffset, r.Position, true, ""); err != nil {
		t.Fatal(err)
	}
	if v := awaitMessage(t, s, c, "orders", 0); string(v.Body()) != "body a" {
		t.Errorf("delivered as %q", v.Body())
	}
}

// Producers take up to a minute to register with a new leader. Until then, the leader does not waste a transaction's
// checks on producers other than its sender.
func TestNewLeaderWaitsForTransactionSender(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log", noTxnChecks)
	r := sendHalf(t, s, core.NewClient(addr, "remoting"), "a")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Millisecond) // timestamps have millisecond resolution
	s = open(t, fs, "log", func(o *core.Options) {
		o.Transactions = txn.Settings{TimeoutMillis: 1, IntervalMillis: 3_600_000, ChecksMax: 3,
			MaxAgeMillis: 3_600_000}
	})
	a := &fakeChecker{notSender: true, respond: func(*Check) {}}
	s.Transactions.SetCheckerFinder(a)
	for a.lookups() == 0 {
		time.Sleep(time.Millisecond)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if h, _ := s.Shard().Txn().Find(r.QueueOffset); h.Checks != 0 || a.count() != 0 {
		t.Errorf("%d checks were counted and %d sent, want none", h.Checks, a.count())
	}
}

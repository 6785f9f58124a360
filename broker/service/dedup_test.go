package service

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// withDedup runs a test against the topic orders, which deduplicates by the property pay for a minute.
func withDedup(t *testing.T, test func(t *testing.T, s *Service, c *core.Client, stored func() int64)) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log", noTxnChecks)
		defer s.Close()
		topic := catalog.NewTopic("orders", 4)
		topic.Attributes = map[string]string{catalog.DedupWindow: "60000", catalog.DedupBy: "pay"}
		if err := s.Admin.PutTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
		test(t, s, core.NewClient(addr, "remoting"), s.store.Index.Lookup("orders").MessageCount)
	})
}

func TestOnlyEqualSendsAreDropped(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, _ func() int64) {
		first := ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1"), "plumless"))
		for _, w := range []struct {
			props, body string
			wait        time.Duration
			dropped     bool
		}{
			{"pay 1", "plumless", 0, true},
			{"traceparent x pay 1", "plumless", 0, true},
			{"pay 1", "buckeroo", 0, false}, // the same CRC-32
			{"pay 1 __SHARDINGKEY k", "plumless", 0, false},
			{"pay 1 __STARTDELIVERTIME 946685000000", "plumless", 0, false},
			{"pay 1 CONTRAIL_CARRIED_FROM a", "plumless", 0, false},
			{"pay 2", "plumless", 0, false},
			{"other 1", "plumless", 0, false},
			{"pay 1", "plumless", 59 * time.Second, true},
			{"pay 1", "plumless", 2 * time.Second, false},
		} {
			time.Sleep(w.wait)
			if r := ok(t, send(t, s, c, headerWith("orders", "a", strings.Fields(w.props)...), w.body)); r.Position == first.Position != w.dropped {
				t.Errorf("%+v: position %d, and the first has %d", w, r.Position, first.Position)
			}
		}
	})
}

func TestScheduledSendsAreDeduplicatedUnlessCanceled(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, stored func() int64) {
		schedule := func() Result {
			return ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1", "TIMER_DELAY_SEC", "5", "TIMER_ROLL_TIMES", "1"), "x"))
		}
		first := schedule()
		time.Sleep(time.Second)
		if _, err := s.Schedule.Recall(t.Context(), c, "orders", schedule().RecallHandle); err != nil {
			t.Fatal(err)
		}
		second := schedule()
		time.Sleep(10 * time.Second)
		if third := schedule(); second.Position == first.Position || third.Position != second.Position || stored() != 1 {
			t.Errorf("positions %d, %d and %d; %d delivered", first.Position, second.Position, third.Position, stored())
		}
	})
}

func TestTransactionsAreDeduplicatedAtTheirCommit(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, stored func() int64) {
		for i, decision := range []int32{TxnRollback, TxnCommit, TxnCommit} {
			r := sendHalf(t, s, c, "a", "pay", "1")
			err := endTxn(t, s, EndTxn{Client: c, Group: "pg", Offset: r.QueueOffset, Position: r.Position, Decision: decision})
			if err != nil || stored() != int64(min(i, 1)) || s.store.Txn.Counts().Open != 0 {
				t.Errorf("transaction %d: %v, %d stored", i, err, stored())
			}
		}
	})
}

func TestRollbackDoesNotOvertakeADeduplicatedCommit(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, stored func() int64) {
		r := sendHalf(t, s, c, "a", "pay", "1")
		e := EndTxn{Client: c, Group: "pg", Offset: r.QueueOffset, Position: r.Position, Decision: TxnCommit}
		s.Transactions.End(&e, func(*core.Error) {})
		e.Decision = TxnRollback
		if err := endTxn(t, s, e); err == nil || stored() != 1 {
			t.Errorf("rollback: %v, %d stored", err, stored())
		}
	})
}

func TestPipelinedSendsKeepTheirOrder(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, _ func() int64) {
		batches := [][]string{{"a"}, {"a", "b"}, {"c"}, {""}}
		offsets := make([]int64, len(batches))
		for i, identities := range batches {
			b := s.Batch(c)
			for _, identity := range identities {
				b.Add(headerWith("orders", "a", "pay", identity), []byte("x"), Token{})
			}
			b.Submit(func(b *Batch) { offsets[i] = b.Results[len(identities)-1].QueueOffset })
		}
		time.Sleep(time.Second)
		if synctest.Wait(); !slices.Equal(offsets, []int64{0, 1, 2, 3}) {
			t.Errorf("offsets %v", offsets)
		}
	})
}

func TestSendIsStoredAgainAfterItsOriginalExpires(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, stored func() int64) {
		e, _ := s.store.Catalog.Topic("orders")
		e.Attributes = map[string]string{catalog.DedupWindow: "60000", catalog.DedupBy: "pay", catalog.KeepFor: "10000"}
		if err := s.Admin.PutTopic(t.Context(), e.Topic); err != nil {
			t.Fatal(err)
		}
		for _, wait := range []time.Duration{0, 30 * time.Second, 0} {
			time.Sleep(wait)
			if ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1"), "x")); stored() != 1 {
				t.Errorf("%d readable copies after %s", stored(), wait)
			}
		}
	})
}

func TestDuplicateNamesItsBrokerGroup(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, _ func() int64) {
		for _, want := range []string{"", DuplicateIn + s.store.Opts.Broker} {
			if r := ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1"), "x")); r.Remark != want {
				t.Errorf("remark %q, want %q", r.Remark, want)
			}
		}
	})
}

func TestScheduledSendIsStoredAgainAfterItsOriginalExpires(t *testing.T) {
	withDedup(t, func(t *testing.T, s *Service, c *core.Client, stored func() int64) {
		e, _ := s.store.Catalog.Topic("orders")
		e.Attributes = map[string]string{catalog.DedupWindow: "60000", catalog.DedupBy: "pay", catalog.KeepFor: "10000"}
		if err := s.Admin.PutTopic(t.Context(), e.Topic); err != nil {
			t.Fatal(err)
		}
		for i := range 2 {
			r := ok(t, send(t, s, c, headerWith("orders", "a", "pay", "1", "TIMER_DELAY_SEC", "1"), "x"))
			if time.Sleep(3 * time.Second); stored() != 1 {
				t.Errorf("send %d: %d readable, remark %q", i, stored(), r.Remark)
			}
			time.Sleep(30 * time.Second)
		}
	})
}

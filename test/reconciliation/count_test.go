//go:build integration

package reconciliation

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
)

// watchedLedger notes whether individual records were read.
type watchedLedger struct {
	trail.Ledger
	read bool
}

func (l *watchedLedger) Deliveries(ctx context.Context, q trail.LedgerQuery, spans []trail.Span,
	visit func(*trail.Delivery, trail.Range) error) error {
	l.read = true
	return l.Ledger.Deliveries(ctx, q, spans, visit)
}

// filterOut adds a consumed message, and one with the given tag that the broker skipped.
func (f *fixture) filterOut(subscription, tag string) {
	for i, m := range []trail.Message{f.send("wanted"), f.store(trail.Message{ID: "other", Topic: "orders", Tag: tag})} {
		f.deliver(m, func(d *trail.Delivery) {
			if d.Subscription = subscription; i == 1 {
				d.Messages, d.Filtered, d.Skipped = 0, 1, []int64{m.QueueOffset}
			}
		})
		f.settle(m, "acknowledged")
	}
}

// popThree pops three messages with different clients, and acknowledges the given ones.
func (f *fixture) popThree(acks ...int) {
	all := []trail.Message{f.send("a"), f.send("b"), f.send("c")}
	for _, m := range all {
		f.deliver(m, byGRPC, to(m.ID))
	}
	for _, i := range acks {
		f.settle(all[i], "acknowledged")
		f.now -= 1_999_000
	}
}

func TestStoreCountsOnlyRegularSlices(t *testing.T) {
	late := func(f *fixture, m trail.Message) trail.Message {
		next := f.fail(m, retryTopic)
		f.Settlements[len(f.Settlements)-1].AtMicros = f.tick()
		return next
	}
	first := func(f *fixture) trail.Message { return f.fail(f.send("failing"), retryTopic) }
	selected := testenv.OneIn(3)
	for _, c := range []struct {
		name    string
		regular bool
		build   func(*fixture)
	}{
		{"retries and dead letters", true, func(f *fixture) {
			f.consume(f.send("plain"))
			f.consume(f.fail(f.send("once"), retryTopic))
			f.consume(f.fail(first(f), retryTopic))
			f.fail(f.fail(f.send("dead"), retryTopic), deadTopic)
			f.fail(f.send("dead at once"), deadTopic)
		}},
		{"sent back late", true, func(f *fixture) { f.consume(first(f)); f.consume(late(f, f.send("late"))) }},
		{"tags", true, func(f *fixture) { f.filterOut("paid", "created") }},
		{"SQL92", true, func(f *fixture) { f.filterOut("amount > 5", "paid") }},
		{"pops", true, func(f *fixture) { f.popThree(2, 0, 1) }},
		{"retry sent back late", false, func(f *fixture) { f.consume(late(f, first(f))) }},
		{"retry waits", false, func(f *fixture) { first(f) }},
		{"retry delivered twice", false, func(f *fixture) { m := first(f); f.deliver(m); f.consume(m) }},
		{"retry sent back without a copy", false, func(f *fixture) { f.settle(f.consume(first(f)), "sent-back") }},
		{"sent back without a copy", false, func(f *fixture) { f.consume(first(f)); f.settle(f.consume(f.send("b")), "sent-back") }},
		{"two copies for one attempt", false, func(f *fixture) {
			m := f.send("a")
			f.consume(f.fail(m, retryTopic))
			f.consume(f.retry(m, retryTopic))
		}},
		{"resent", false, func(f *fixture) { f.consume(f.again(f.fail(f.send("a"), deadTopic), "")) }},
		{"committed by another client", false, func(f *fixture) { m := first(f); f.deliver(m, to("a")); f.commit(m, "b") }},
		{"skipped despite its tag", false, func(f *fixture) { f.filterOut("paid", "paid") }},
		{"two subscriptions", false, func(f *fixture) { f.filterOut("paid", "created"); f.filterOut("created", "x") }},
		{"pop without an ack", false, func(f *fixture) { f.popThree(2, 0, 0) }},
	} {
		if !selected() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			f := newFixture()
			c.build(f)
			store, q := f.open(t)
			var rows [2][]reconcile.RowTotal
			for i := range rows {
				source := &watchedLedger{Ledger: store}
				q.AlwaysTotals = i == 1
				r, err := reconcile.Open(t.Context(), source, q)
				must(t, err)
				s, err := r.Statement(t.Context())
				// A store in memory has no server that could count retries and filtered messages.
				if must(t, err); source.read == (q.AlwaysTotals && c.regular) && !(source.read && isInMemory(t)) {
					t.Errorf("with totals: %v; records were read: %v", q.AlwaysTotals, source.read)
				}
				rows[i] = s.Rows
			}
			if !reflect.DeepEqual(rows[0], rows[1]) {
				t.Errorf("the records say %+v, but the store counts %+v", rows[0], rows[1])
			}
		})
	}
}

// A client can set any origin ID. If that names no position in the log, the copy is matched by its message ID.
func TestCopyWithAnInvalidOriginPosition(t *testing.T) {
	f := newFixture()
	f.consume(f.send("first"))
	f.fail(f.send("failed"), deadTopic)
	dead := &f.Messages[len(f.Messages)-1]
	dead.OriginID = dead.OriginID[:len(dead.OriginID)-1] + "G"
	store, q := f.open(t)
	r, err := reconcile.Open(t.Context(), store, q)
	must(t, err)
	s, err := r.Statement(t.Context())
	must(t, err)
	if s.Messages(reconcile.Once) != 1 || s.Messages(reconcile.Dead) != 1 {
		t.Errorf("got %+v, want one consumed message and one dead letter", s.Rows)
	}
}

func TestOutline(t *testing.T) {
	for _, loose := range []bool{false, true} {
		t.Run(fmt.Sprint("loose=", loose), func(t *testing.T) {
			const step = trail.CellMicros
			f, want := newFixture(), map[reconcile.StageCount]int64{}
			send := func(stage reconcile.Stage) trail.Message {
				m := f.send(fmt.Sprint("m", len(f.Messages)))
				want[reconcile.StageCount{FromMicros: m.AppendedMicros / step * step, Stage: stage}]++
				return m
			}
			f.consume(send(reconcile.StageCommitted))
			f.consume(f.again(f.consume(send(reconcile.StageCommitted)), "replay"))
			f.consume(f.fail(send(reconcile.StageRetried), retryTopic))
			f.again(f.fail(send(reconcile.StageRetried), deadTopic), "")
			if f.fail(send(reconcile.StageDead), deadTopic); loose {
				f.Messages[len(f.Messages)-1].OriginID = "its own ID"
			}
			f.settle(send(reconcile.StageJumped), "reset")
			reread := send(reconcile.StageCommitted)
			f.settle(reread, "reset")
			f.settle(reread, "rewound")
			f.Settlements[len(f.Settlements)-1].To = reread.QueueOffset
			f.consume(reread)
			held := send(reconcile.StageUncommitted).QueueOffset
			send(reconcile.StageWaiting)
			store, q := f.open(t)
			q.Group.Queues = []inspect.GroupQueue{{Broker: "a", Topic: "orders", Committed: held, Next: held + 1, Max: held + 2}}
			o, err := reconcile.Sketch(t.Context(), store, q, step)
			must(t, err)
			got := map[reconcile.StageCount]int64{}
			for _, p := range o.Parts {
				got[reconcile.StageCount{FromMicros: p.FromMicros, Stage: p.Stage}] = p.Messages
			}
			if !maps.Equal(got, want) || o.Stored != held+2 {
				t.Errorf("got %v of %d messages, want %v", got, o.Stored, want)
			}
		})
	}
}

// A large slice with one redelivery cannot be counted, and has too many retries to read at once, so it must be split.
func TestIrregularSliceIsSubdivided(t *testing.T) {
	testenv.Slow(t)
	const messages = 170_000
	f := newFixture()
	f.step = 1000
	for i := range messages {
		m := f.send("m")
		f.deliver(m)
		f.settle(m, "sent-back")
		f.settle(m, "acknowledged")
		if m = f.retry(m, retryTopic); i == messages/2 {
			f.deliver(m)
		}
		f.consume(m)
	}
	store, q := f.open(t)
	r, err := reconcile.Open(t.Context(), store, q)
	must(t, err)
	s, err := r.Statement(t.Context())
	if must(t, err); s.Messages(reconcile.Once) != messages-1 || s.Messages(reconcile.Unknown) != 1 {
		t.Errorf("got %+v", s.Rows)
	}
}

// TestInMemoryCounts is TestInMemory for the tests with the tag integration.
func TestInMemoryCounts(t *testing.T) {
	t.Run("regular slices", TestStoreCountsOnlyRegularSlices)
	t.Run("invalid origin", TestCopyWithAnInvalidOriginPosition)
	t.Run("outline", TestOutline)
	t.Run("slices and chunks", TestSeveralSlicesAndChunks)
	t.Run("irregular slice", TestIrregularSliceIsSubdivided)
}

package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/trail"
)

func testCut(seq uint64, node string) trail.Cut {
	return trail.Cut{
		Broker: "broker-a", Group: "g1", Seq: seq, From: 10 * seq, To: 10*seq + 10, FromPosition: int64(1000 * seq),
		ToPosition: int64(1000*seq + 1000), FromTerm: 3, ToTerm: 4,
		FromMicros: at, ToMicros: at + 1, Node: node, Mark: fmt.Sprint(node, "-", seq), AtMicros: at + 2,
	}
}

// Replicas agree on the bounds of each block of trail rows by proposing a cut. Exactly one of several concurrent
// proposals wins, and every proposer sees the same winner.
func TestConcurrentCuts(t *testing.T) {
	s := openPooled(t)
	ctx := context.Background()
	if c, err := s.LastCut(ctx, "broker-a", "g1"); err != nil || c.Seq != 0 {
		t.Fatalf("%+v %v", c, err)
	}
	for seq := uint64(1); seq <= uint64(testenv.Size(5, 5, 20)); seq++ {
		var got [8]trail.Cut
		var all sync.WaitGroup
		for i := range got {
			all.Go(func() {
				var err error
				got[i], err = s.Decide(ctx, testCut(seq, fmt.Sprint("node-", i)))
				if errors.Is(err, context.DeadlineExceeded) {
					// The engine has been seen to hang on an insert for a minute.
					t.Log("retrying, as the shipper does: ", err)
					got[i], err = s.Decide(ctx, testCut(seq, fmt.Sprint("node-", i)))
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		winners := 0
		for i := range got {
			if got[i] != got[0] {
				t.Fatalf("cut %d is %+v and %+v", seq, got[0], got[i])
			}
			if got[i].Node == fmt.Sprint("node-", i) {
				winners++
			}
		}
		if want := testCut(seq, got[0].Node); winners != 1 || !reflect.DeepEqual(got[0], want) {
			t.Fatalf("%d winners of %+v", winners, got[0])
		}
	}
}

// A ClickHouse merge keeps only the newest cut, but the table remembers the deduplication tokens of older ones, so a
// late proposal still loses.
func TestStaleCut(t *testing.T) {
	o := pooledOptions(t)
	s := open(t, o)
	ready(t, s)
	ctx := context.Background()
	for seq := uint64(1); seq <= 5; seq++ {
		if c, err := s.Decide(ctx, testCut(seq, "node-1")); err != nil || c != testCut(seq, "node-1") {
			t.Fatalf("%+v %v", c, err)
		}
	}
	if err := s.exec(ctx, "OPTIMIZE TABLE %s.ship_cuts FINAL", o.Database); err != nil {
		t.Fatal(err)
	}
	for seq := uint64(1); seq <= 5; seq++ {
		if c, err := s.Decide(ctx, testCut(seq, "node-2")); err != nil || c != testCut(5, "node-1") {
			t.Errorf("cut %d: %+v %v", seq, c, err)
		}
	}
	if n := count(t, s, fmt.Sprintf("SELECT count() FROM %s.ship_cuts", o.Database)); n != 1 {
		t.Errorf("%d rows", n)
	}
	if c, err := s.LastCut(ctx, "broker-b", "g1"); err != nil || c.Seq != 0 {
		t.Errorf("another broker group's: %+v %v", c, err)
	}
	if c, err := s.Decide(ctx,
		trail.Cut{Broker: "broker-a", Group: "g2", Seq: 1, Mark: "x", FromMicros: at, ToMicros: at,
			AtMicros: at}); err != nil || c.Mark != "x" {
		t.Errorf("re-created log: %+v %v", c, err)
	}
}

// Migrating an older store keeps its rows, and new rows have a broker group.
func TestMigrateOlderStore(t *testing.T) {
	o := testOptions(t)
	old := open(t, o)
	old.migrations, old.columns, old.views.sum = slices.Clone(old.migrations[:3]), nil, ""
	old.migrations[2].sum = legacySums[3]
	ctx := context.Background()
	if err := old.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	if err := old.exec(ctx,
		"INSERT INTO %s.ship_log (at, node, source, from_time, to_time, not_recorded, reason) SELECT now64(6), 'node-1', 'log', now64(6), now64(6), 7, 'before'", o.Database); err != nil {
		t.Fatal(err)
	}
	s := open(t, o)
	ready(t, s)
	if err := s.Record(ctx,
		"t", []trail.Shipped{{Node: "node-1", Broker: "broker-a", Source: "log", FromMicros: at, ToMicros: at,
			AtMicros: at, NotRecorded: 1}}); err != nil {
		t.Fatal(err)
	}
	holes, err := s.searches().lastHoles(ctx, 1, 2*at)
	if err != nil || len(holes) != 2 {
		t.Fatalf("%+v %v", holes, err)
	}
	for _, h := range holes {
		if (h.Reason == "before") != (h.Broker == "") {
			t.Errorf("%+v", h)
		}
	}
	if _, err := s.Decide(ctx, testCut(1, "node-1")); err != nil {
		t.Error(err)
	}
}

func BenchmarkDecide(b *testing.B) {
	s := open(b, testOptions(b))
	seq := uint64(0)
	for b.Loop() {
		seq++
		if c, err := s.Decide(context.Background(), testCut(seq, "node-1")); err != nil || c.Seq != seq {
			b.Fatal(err)
		}
	}
}

func BenchmarkLastCut(b *testing.B) {
	s := open(b, testOptions(b))
	if _, err := s.Decide(context.Background(), testCut(1, "node-1")); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := s.LastCut(context.Background(), "broker-a", "g1"); err != nil {
			b.Fatal(err)
		}
	}
}

// Every new leader calls Recorded, so it must use an index rather than scan months of ship_log.
func TestRecordedUsesIndex(t *testing.T) {
	o := pooledOptions(t)
	s := open(t, o)
	ctx := context.Background()
	if err := s.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	if err := s.exec(ctx,
		"INSERT INTO %s.ship_log (at, node, source, from_position, block) SELECT now64(6), 'node-1', 'log', number, concat('block/', toString(number)) FROM numbers(500000)", o.Database); err != nil {
		t.Fatal(err)
	}
	u := &usage{}
	if there, err := s.Recorded(context.WithValue(ctx, usageKey{}, u), "block/4711"); err != nil || !there ||
		u.rows.Load() > 100_000 {
		t.Errorf("%v %v, %d rows read", there, err, u.rows.Load())
	}
}

// A ClickHouse replica can accept a cut and be lost before the others copy it. Its token then still
// rejects every proposal with that number. The statement in the manual must resume shipping without
// a gap or an overlap.
func TestTheManualReplacesALostCut(t *testing.T) {
	s := openPooled(t)
	first, err := s.Decide(t.Context(), testCut(1, "node-1"))
	if err != nil {
		t.Fatal(err)
	}
	lost, rows := testCut(2, "node-1"), newCuts()
	lost.Broker = "invisible"
	rows.add(&lost)
	if err := s.insert(t.Context(), "cut/broker-a/g1/2", &rows.table); err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(t.Context(), 10*cutPollInterval)
	defer cancel()
	if c, err := s.Decide(short, testCut(2, "node-1")); err == nil {
		t.Fatalf("the lost cut was skipped: %+v", c)
	}

	manual, err := os.ReadFile("../../docs/trail.md")
	if err != nil {
		t.Fatal(err)
	}
	statement := regexp.MustCompile("INSERT INTO contrail.ship_cuts[^`]+").Find(manual)
	names := strings.NewReplacer("contrail.", s.o.Database+".", "BROKER", "broker-a", "LOG", "g1")
	if err := s.conn.Exec(t.Context(), names.Replace(string(statement))); err != nil {
		t.Fatal(err)
	}
	c, err := s.Decide(t.Context(), testCut(2, "node-1"))
	if err != nil || c.Seq != 2 || c.Node != "operator" || c.From != first.To || c.To != first.To ||
		c.ToPosition != first.ToPosition || c.ToTerm != first.ToTerm {
		t.Errorf("got %+v, %v; want an empty cut at the end of %+v", c, err, first)
	}
	if c, err := s.Decide(t.Context(), testCut(3, "node-1")); err != nil || c != testCut(3, "node-1") {
		t.Errorf("the next cut: %+v, %v", c, err)
	}
}

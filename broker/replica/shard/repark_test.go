package shard

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// retentionFixture is a single replica with small segments, a small log size limit and a clock that the test controls.
type retentionFixture struct {
	t      *testing.T
	s      Stepper
	fs     *vfs.Mem
	now    time.Time
	events []map[string]string
	rng    *rand.Rand
}

func newRetentionFixture(t *testing.T, messages int) *retentionFixture {
	t.Helper()
	g := &retentionFixture{t: t, fs: vfs.NewMem(), now: time.Now(), rng: rand.New(rand.NewPCG(1, 1))}
	g.s, _ = openWithParked(t, g.fs, messages)
	g.attach(g.s)
	return g
}

func (g *retentionFixture) attach(s Stepper) {
	s.opts.RetentionBytes = 4 * seglog.MinSegmentBytes
	s.opts.Now = func() time.Time { return g.now }
	s.opts.Event = func(e journal.Event) { g.events = append(g.events, e.Detail) }
	g.s = s
}

func (g *retentionFixture) restart() {
	g.t.Helper()
	g.fs = g.fs.Kill()
	g.attach(stepped(g.t, g.fs))
}

// work runs the given number of ticks. Each one advances the clock by 5 seconds and runs all background jobs.
func (g *retentionFixture) work(ticks int) {
	g.t.Helper()
	for range ticks {
		g.now = g.now.Add(5 * time.Second)
		g.s.Tick(g.now)
		for range 100 {
			g.s.Turn()
			switch {
			case g.s.Syncing():
				g.s.EndSync()
			case g.s.SealPending():
				g.s.Seal()
			case g.s.FirePending():
				g.s.Fire()
			case g.s.ReparkPending():
				g.s.Repark()
			case g.s.RetainPending():
				g.s.Retain()
			}
		}
		if err := g.s.Failed(); err != nil {
			g.t.Fatal(err)
		}
	}
}

// write stores enough messages to push all earlier ones beyond the log's size limit.
func (g *retentionFixture) write() {
	g.t.Helper()
	for range 20 {
		g.s.Submit(batch(g.s.Index().Lookup("orders"), nil, 30, g.rng, func(*Batch) {}))
		g.work(1)
	}
}

// rollTo stores messages until segment seq is the active one.
func (g *retentionFixture) rollTo(seq uint64) {
	g.t.Helper()
	for g.s.Log().ActiveSeq() < seq {
		g.s.Submit(batch(g.s.Index().Lookup("orders"), nil, 30, g.rng, func(*Batch) {}))
		quiesce(g.t, g.s)
	}
}

// scheduled returns the due time and the repark count of each pending message, by message ID.
func (g *retentionFixture) scheduled() (out map[string]int64, reparks map[string]string) {
	g.t.Helper()
	out, reparks = map[string]int64{}, map[string]string{}
	for _, e := range pending(g.t, g.s.Shard) {
		v := g.read(e.Pos, e.Size)
		run := v.Properties()
		id := string(message.Property(run, message.PropUniqKey))
		if due, ok := timer.ParseDue(message.Property(run, message.PropTimerOutMillis)); !ok || due != e.Due ||
			len(v.Body()) != 100 {
			g.t.Fatalf("%s is due at %d, but its timer has %d", id, due, e.Due)
		}
		out[id], reparks[id] = e.Due, string(message.Property(run, message.PropTimerRolls))
	}
	return out, reparks
}

func (g *retentionFixture) read(pos int64, size uint32) message.View {
	g.t.Helper()
	raw, err := g.s.Message(nil, pos, int(size))
	if err != nil {
		g.t.Fatal(err)
	}
	v, err := message.Parse(raw)
	if err != nil {
		g.t.Fatal(err)
	}
	return v
}

func sameTimes(a, b map[string]int64) bool {
	for id, due := range a {
		if b[id] != due {
			return false
		}
	}
	return len(a) == len(b)
}

// A scheduled message that is due after retention would delete its segment is reparked (copied to the end of the log),
// repeatedly if necessary and across restarts. In the end each message is delivered once and intact.
func TestScheduledMessagesOutliveRetention(t *testing.T) {
	g := newRetentionFixture(t, 100)
	want, _ := g.scheduled()
	var first uint64
	for round := range 4 {
		g.write()
		if segs := g.s.Log().Segments(); segs[0].Seq <= first || len(segs) > 10 {
			t.Fatalf("round %d: the log has %d segments starting at %d; it previously started at %d",
				round, len(segs), segs[0].Seq, first)
		} else {
			first = segs[0].Seq
		}
		got, reparks := g.scheduled()
		if !sameTimes(got, want) {
			t.Fatalf("round %d: %d are pending, want %d", round, len(got), len(want))
		}
		for id, n := range reparks {
			if round > 0 && n == "" {
				t.Fatalf("round %d: %s was reparked [%s] times", round, id, n)
			}
		}
		if round%2 == 1 {
			before := g.s.Timers().Save()
			g.restart()
			if !bytes.Equal(g.s.Timers().Save(), before) {
				t.Fatal("the timers differ after a restart")
			}
		}
	}
	if c := g.s.Timers().Counts(); c.Reparked < 300 || c.Pending() != 100 {
		t.Fatalf("%+v", c)
	}
	g.fireAll(want)
}

// fireAll advances the clock past all due times, and checks that exactly the messages in want are delivered.
func (g *retentionFixture) fireAll(want map[string]int64) {
	t := g.t
	t.Helper()
	q := g.s.Index().Lookup("orders").Queue(1)
	_, from, _ := q.Bounds()
	g.now = time.UnixMilli(farFuture(2000))
	g.work(5)
	got := map[string]int64{}
	for _, off := range span(from, from+int64(len(want))) {
		rows, err := q.Rows(nil, off, 1)
		if err != nil || len(rows) != 1 {
			t.Fatalf("offset %d: %d rows, %v", off, len(rows), err)
		}
		v := g.read(rows[0].Pos, rows[0].Size)
		id := string(message.Property(v.Properties(), message.PropUniqKey))
		if _, twice := got[id]; twice || len(v.Body()) != 100 {
			t.Fatalf("%s was delivered twice, or has the wrong size (%d bytes)", id, len(v.Body()))
		}
		got[id], _ = timer.ParseDue(message.Property(v.Properties(), message.PropTimerOutMillis))
	}
	if !sameTimes(got, want) || g.s.Timers().Counts().Pending() != 0 {
		t.Fatalf("%d of %d were delivered", len(got), len(want))
	}
}

func span(from, to int64) (out []int64) {
	for ; from < to; from++ {
		out = append(out, from)
	}
	return out
}

// If pending messages take more than half of the log's size limit, they are not reparked endlessly. They stay in
// place, and one event reports it.
func TestReparkStopsWhenTimersFillTheLog(t *testing.T) {
	g := newRetentionFixture(t, 1000)
	g.write()
	if c := g.s.Timers().Counts(); c.Reparked != 0 || c.Pending() != 1000 {
		t.Fatalf("%+v", c)
	}
	g.work(10)
	matching := slices.DeleteFunc(slices.Clone(g.events), func(e map[string]string) bool {
		return e["code"] != journal.TimersFull || e["messages"] != "1000"
	})
	if len(matching) != 1 {
		t.Fatalf("%q of %q", matching, g.events)
	}
}

// A repark job is dropped if the term or the repark position has changed since it was planned. It omits messages that
// were fired or canceled in the meantime, and waits for those that are about to fire.
func TestReparkPrecondition(t *testing.T) {
	for name, c := range map[string]struct {
		between  func(*retentionFixture, []timer.Entry)
		reparked int64
		pending  int64
	}{
		"nothing":         {func(*retentionFixture, []timer.Entry) {}, 3, 3},
		"one is canceled": {func(g *retentionFixture, e []timer.Entry) { g.cancel(e[1]) }, 2, 2},
		"all are canceled": {func(g *retentionFixture,
			e []timer.Entry) {
			g.cancel(e[0])
			g.cancel(e[1])
			g.cancel(e[2])
		}, 0, 0},
		"one is fired": {func(g *retentionFixture, e []timer.Entry) { g.fire(e[:1]) }, 2, 2},
		"one is about to fire": {func(g *retentionFixture, e []timer.Entry) {
			g.s.scheduler.scannedTo = e[1].Due
		}, 0, 3},
		"another term": {func(g *retentionFixture, e []timer.Entry) {
			g.s.scheduler.reparking.later.term--
		}, 0, 3},
		"reparked by another leader": {func(g *retentionFixture, e []timer.Entry) {
			g.s.scheduler.reparking.later.from--
		}, 0, 3},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRetentionFixture(t, 3)
			all := pending(t, g.s.Shard)
			g.rollTo(2)
			g.s.reclaimer.heldSeq.Store(1)
			g.s.Turn()
			if !g.s.ReparkPending() {
				t.Fatal("no repark job is pending")
			}
			c.between(g, all)
			g.s.Repark()
			quiesce(t, g.s)
			if counts := g.s.Timers().Counts(); counts.Reparked != c.reparked || counts.Pending() != c.pending {
				t.Fatalf("%+v", counts)
			}
		})
	}
}

func (g *retentionFixture) cancel(e timer.Entry) {
	g.t.Helper()
	mustApply(g.t, g.s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, e.Cursor(), "shop-7"))
}

func (g *retentionFixture) fire(es []timer.Entry) {
	g.t.Helper()
	mustApply(g.t, g.s, entry.KindTimerFire,
		entry.AppendTimerFire(nil, g.s.Timers().Cursor(), es[len(es)-1].Cursor(), int64(len(es))))
}

// A fire job that was planned before a repark is stale and must be dropped, because it would skip the reparked
// messages.
func TestReparkInvalidatesFireJob(t *testing.T) {
	g := newRetentionFixture(t, 3)
	all := pending(t, g.s.Shard)
	g.now = time.UnixMilli(all[2].Due)
	g.s.Turn()
	if !g.s.FirePending() {
		t.Fatal("nothing is due")
	}
	g.s.scheduler.scannedTo = 0 // as if another leader, which had not scanned these timers, did the repark
	g.rollTo(2)
	g.s.reclaimer.heldSeq.Store(1)
	g.s.Turn()
	g.s.Repark()
	quiesce(t, g.s)
	g.s.Fire()
	quiesce(t, g.s)
	if c := g.s.Timers().Counts(); c.Reparked != 3 || c.Fired != 0 {
		t.Fatalf("%+v", c)
	}
	g.work(1)
	if c := g.s.Timers().Counts(); c.Fired != 3 || c.Pending() != 0 {
		t.Fatalf("%+v", c)
	}
}

func TestPropertiesOfReparkedMessages(t *testing.T) {
	const due = 1764500000123
	run := message.AppendProperty(nil, "TIMER_OUT_MS", "0000000000001")
	run = message.AppendProperty(run, "a", "b")
	for n := range 3 {
		run = reparkedProperties(run, due+int64(n))
		want := message.AppendProperty(nil, "a", "b")
		want = message.AppendProperty(want, "TIMER_ROLL_TIMES", fmt.Sprint(n+1))
		want = message.AppendProperty(want, "TIMER_OUT_MS", fmt.Sprint(due+n))
		if !bytes.Equal(run, want) {
			t.Errorf("got %q, want %q", run, want)
		}
	}
	long := message.AppendProperty(message.AppendProperty(nil, "a", strings.Repeat("x", message.MaxProperties-32)),
		"TIMER_OUT_MS", "0000000000001")
	if got := reparkedProperties(long, due); len(got) != len(long) || len(got) >= message.MaxProperties {
		t.Errorf("%d bytes of %d", len(got), len(long))
	}
}

// Reparking also works in a shard that runs its own goroutines.
func TestRunningShardReparks(t *testing.T) {
	s, err := Open(context.Background(),
		Options{FS: vfs.NewMem(), Dir: "data", ID: 1, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
			Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx := context.Background()
	for _, name := range []string{"orders", timer.WheelTopic} {
		if err := s.Do(ctx, entry.KindTopicPut, topicBody(t, name)); err != nil {
			t.Fatal(err)
		}
	}
	topic, n := s.Index().Lookup(timer.WheelTopic), int64(0)
	for len(s.Log().Segments()) < 3 {
		done := make(chan error, 1)
		b := withDueTimes(t, parkedBatch(topic, 100, func(i int) int64 { return farFuture(i) }))
		b.Done = func(b *Batch) { done <- b.Err }
		s.Submit(b)
		if <-done != nil {
			t.Fatal(b.Err)
		}
		n += 100
	}
	s.reclaimer.heldSeq.Store(2)
	s.inbox.notify()
	// The counts are inconsistent while an entry is being applied, so wait for the last repark.
	for s.reclaimer.heldSeq.Load() != 0 {
		if err := s.Barrier(ctx); err != nil {
			t.Fatal(err)
		}
		runtime.Gosched()
	}
	if got, want := s.Timers().Reparked(), s.Log().Segments()[2].FirstPos-10_000; got < want {
		t.Errorf("reparked up to position %d, want at least %d", got, want)
	}
	if c := s.Timers().Counts(); c.Pending() != n || c.Reparked < n/2 {
		t.Fatalf("%+v, %d were scheduled", c, n)
	}
}

package ship

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testHold = 10 * time.Second

func held(o *Options) { o.Hold = func(int) time.Duration { return testHold } }

// flush calls Flush, requires it to finish within a second, and returns how long it took.
func flush(t *testing.T, s *Shipper) time.Duration {
	t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	err := s.Flush(ctx)
	if err != nil {
		t.Errorf("%v; status %+v", err, s.Status())
	}
	return time.Since(began)
}

// Rows are held until a query flushes them, and held rows do not count as lag.
func TestHoldUntilFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		s := w.shipper(t, held)
		stop := run(s)
		defer stop()
		var late int64
		for range 300 { // 30 s
			w.send(1)
			time.Sleep(100 * time.Millisecond)
			late = max(late, s.Status().LagMicros)
		}
		if _, _, sizes := w.store.copy(); len(sizes) != 2 || sizes[0] < 99 || sizes[0] > 102 {
			t.Errorf("blocks %v, expected 2 of 100 rows", sizes)
		}
		if late > 500_000 {
			t.Errorf("lag of %d µs", late)
		}
		took := flush(t, s)
		if rows, _, sizes := w.store.copy(); len(rows.Messages) != 300 || len(sizes) != 3 ||
			took > 100*time.Millisecond {
			t.Errorf("%d rows in blocks %v after %s, expected 300 in 3", len(rows.Messages), sizes, took)
		}
		if took := flush(t, s); took > 100*time.Millisecond { // there is nothing to write
			t.Errorf("an empty flush took %s", took)
		}
		if _, _, sizes := w.store.copy(); len(sizes) != 3 {
			t.Errorf("blocks %v", sizes)
		}
	})
}

// Under load, the newest entry is always waiting for its times. A flush writes everything before it
// in one block.
func TestFlushUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		s := w.shipper(t, held)
		stop := run(s)
		defer stop()
		loaded, end := context.WithCancel(t.Context())
		var load sync.WaitGroup
		load.Go(func() { w.load(loaded) })
		defer load.Wait()
		defer end()
		for range 5 {
			time.Sleep(time.Second)
			asked := time.Now().UnixMicro()
			took := flush(t, s)
			rows, _, _ := w.store.copy()
			newest := rows.Messages[len(rows.Messages)-1].AppendedMicros
			if newest < asked-3000 || took > 100*time.Millisecond {
				t.Errorf("the newest row is %d µs older than the flush, which took %s", asked-newest, took)
			}
		}
		if _, _, sizes := w.store.copy(); len(sizes) != 5 {
			t.Errorf("blocks %v", sizes)
		}
	})
}

// The pause between writes to a slow store applies however often Flush is called.
func TestFlushRespectsSlowStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		w.store.hook = func(what string) error {
			if what == "before messages" {
				time.Sleep(time.Second)
			}
			return nil
		}
		s := w.shipper(t, held)
		stop := run(s)
		defer stop()
		for range 600 { // a minute
			w.send(1)
			time.Sleep(50 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			_ = s.Flush(ctx)
			cancel()
		}
		if _, _, sizes := w.store.copy(); len(sizes) < 10 || len(sizes) > 14 {
			t.Errorf("%d blocks in a minute: %v", len(sizes), sizes)
		}
	})
}

// Queries do not wait out the pause after a large block, and the rows that they miss count as lag.
func TestQueriesDoNotWaitForBusyShipper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		w.store.hook = func(what string) error {
			if what == "before messages" {
				time.Sleep(500 * time.Millisecond)
			}
			return nil
		}
		s := w.shipper(t, held)
		stop := run(s)
		defer stop()
		query := func() (took time.Duration, stored int) {
			began := time.Now()
			if err := s.FlushForQuery(t.Context()); err != nil {
				t.Fatal(err)
			}
			rows, _, _ := w.store.copy()
			return time.Since(began), len(rows.Messages)
		}
		for i, n := range []int{1, busyRows} {
			w.send(n)
			time.Sleep(3 * time.Second)
			if _, stored := query(); stored != n+i {
				t.Fatalf("an idle shipper flushed %d of %d rows", stored, n+i)
			}
		}
		w.send(1)
		time.Sleep(time.Second)
		if took, stored := query(); took > 0 || stored != busyRows+1 || s.Status().LagMicros < 1_000_000 {
			t.Errorf("the query waited %s and saw %d rows, with a lag of %d µs", took, stored, s.Status().LagMicros)
		}
		time.Sleep(2 * time.Second)
		if rows, _, _ := w.store.copy(); len(rows.Messages) != busyRows+2 {
			t.Errorf("%d rows after the pause", len(rows.Messages))
		}

		// A query that arrives during a write waits for it, or sees all of the block's time as lag.
		time.Sleep(5 * time.Second)
		w.send(busyRows)
		time.Sleep(5 * time.Second)
		s.requestFlush(time.Now().UnixMicro())
		time.Sleep(200 * time.Millisecond)
		asked := time.Now().UnixMicro()
		if err := s.FlushForQuery(t.Context()); err != nil {
			t.Fatal(err)
		}
		if st := s.Status(); st.ShippedToMicros < asked && st.LagMicros < 5_000_000 {
			t.Errorf("the query missed rows that were held for 5 s, with a lag of %d µs", st.LagMicros)
		}
	})
}

// When Hold drops to zero, held rows are written without a flush.
func TestHoldDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		var hold atomic.Int64
		hold.Store(int64(testHold))
		s := w.shipper(t, func(o *Options) { o.Hold = func(int) time.Duration { return time.Duration(hold.Load()) } })
		stop := run(s)
		defer stop()
		w.send(3)
		time.Sleep(3 * time.Second)
		if rows, _, _ := w.store.copy(); len(rows.Messages) != 0 {
			t.Fatal("rows were written during the hold")
		}
		hold.Store(0)
		time.Sleep(200 * time.Millisecond)
		if rows, _, _ := w.store.copy(); len(rows.Messages) != 3 {
			t.Errorf("%d rows", len(rows.Messages))
		}
	})
}

// Only the leader has the entries' times, so it writes the rows that it has held when it steps down.
func TestAFormerLeaderWritesItsHeldRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.blockRows, c.hold = 1000, func(int) time.Duration { return time.Minute }
		for _, m := range c.replicas {
			m.start(t)
			defer m.kill()
		}
		c.lead(0)
		c.work(3)
		time.Sleep(testHold)
		c.lead(1)
		time.Sleep(2 * time.Minute)
		rows, _, _ := c.store.copy()
		if want := len(c.derived(t).Messages); len(rows.Messages) != want {
			t.Fatalf("got %d messages, want %d", len(rows.Messages), want)
		}
		for i := range rows.Messages {
			if m := &rows.Messages[i]; m.AckedMicros == 0 {
				t.Errorf("message %s has no times", m.ID)
			}
		}
	})
}

// unreadableLog has committed an entry that it does not provide.
type unreadableLog struct{ Log }

func (l unreadableLog) Committed() uint64 { return l.Log.Committed() + 1 }

func TestAShipperStopsWhileItsLogIsUnreadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		w.send(1)
		s := w.shipper(t, func(o *Options) { o.Log = unreadableLog{o.Log} })
		stop := run(s)
		time.Sleep(testHold) // the clock stands still while a goroutine spins
		stop()
		if lag := s.Status().LagEntries; lag != 1 {
			t.Errorf("the lag is %d entries, want 1", lag)
		}
	})
}

package ship

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// oneShipper implements clickhouse.Holders.
type oneShipper struct{ *Shipper }

func (s oneShipper) Stored() (int64, bool) { return 0, false }

func (s oneShipper) Write(ctx context.Context, _ *recent.Rows) error { return s.Flush(ctx) }

func (s oneShipper) Recent(ctx context.Context) (*recent.Rows, recent.Missing) {
	rows, err := s.Shipper.Recent(ctx)
	if err != nil || !rows.Usable() {
		return nil, recent.Missing{}
	}
	return rows, recent.Missing{}
}

// Queries that run during inserts count each message once, including the one that was sent just before.
func TestQueriesDuringInserts(t *testing.T) {
	w, c := newFixture(t), enginetest.Options(t)
	store, _ := openStore(t, c, c.Auth.Database)
	if err := store.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := w.shipper(t, func(o *Options) {
		o.Store, o.Recent = store, recent.Limits{Age: 300 * time.Millisecond, Bytes: 1 << 20}
		held(o)
	})
	store.Follow(s.Status)
	store.SetHolders(oneShipper{s})
	defer run(s)()
	began := time.Now().UnixMicro() - 1e6
	w.send(1)
	await(t, s) // the first block is not held
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writing.Go(func() {
		for ctx.Err() == nil {
			_ = s.Flush(ctx)
		}
	})
	for sent := int64(2); sent <= 100 || s.Status().RowsShipped < 50; sent++ {
		w.send(1)
		query := trail.Pin(t.Context())
		basis, err := store.Basis(query, trail.LedgerQuery{Topic: "orders", FromMicros: began})
		if err != nil {
			t.Fatal(err)
		}
		tallies, err := store.Stored(query, trail.LedgerQuery{Topic: "orders", FromMicros: began, ToMicros: began + 3600e6}, 0)
		var counted int64
		for _, tally := range tallies {
			if counted += tally.Messages; !tally.Whole {
				t.Errorf("a message is missing or repeated in %+v", tally)
			}
		}
		if err != nil || counted != sent {
			t.Fatalf("counted %d of %d messages, up to %d: %v", counted, sent, basis.ShippedToMicros, err)
		}
	}
}

// A hole is only in ship_log, so a query must have it written.
func TestSnapshotWithAnUnwrittenHole(t *testing.T) {
	w, c := newFixture(t), enginetest.Options(t)
	store, _ := openStore(t, c, c.Auth.Database)
	s := w.shipper(t, func(o *Options) { o.Store, o.Recent = store, recent.Limits{Age: time.Minute, Bytes: 1 << 20} })
	s.startRecent()
	s.wrote = time.Now()
	s.addHole(hole(sourceJournal, 1, 2, reasonJournal))
	result := make(chan *recent.Rows, 1)
	go func() { rows, _ := s.Recent(t.Context()); result <- rows }()
	testenv.Eventually(t, "the request arrives", func() bool { return len(s.requests) == 1 })
	s.receiveRequests()
	s.serveRequests(true, time.Now().Add(time.Millisecond))
	if rows := <-result; rows == nil || rows.Usable() || rows.StoredBy(s.Progress()) {
		t.Errorf("got %+v, want a snapshot that needs a write", rows)
	}
}

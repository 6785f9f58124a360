package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The embedded engine holds queries until the writer has flushed, so they must not take the writer's connections.
func TestWaitingQueriesLeaveConnectionsForTheFlush(t *testing.T) {
	o := storeOptions(enginetest.Client(enginetest.New(t, t.TempDir())))
	o.Database, o.OwnHeader = DefaultDatabase, engine.ReadersHeader
	s := open(t, o)
	ready(t, s)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	flushed, finishFlush := context.WithCancel(ctx)
	defer finishFlush()
	readers := engine.NewReaders(o.Dial, func(context.Context) error { <-flushed.Done(); return nil })
	running.Go(func() { readers.Run(ctx) })
	testenv.Eventually(t, "the writer is registered", readers.Ask)

	results := make(chan error, 2*s.o.maxConns())
	for range cap(results) {
		running.Go(func() {
			got, err := collect(ctx, s.snapshot(), scanText, fmt.Sprintf("SELECT toString(count()) FROM %s.happenings", o.Database))
			if err == nil && !slices.Equal(got, []string{"1"}) {
				err = fmt.Errorf("a query counted %v rows, want 1", got)
			}
			results <- err
		})
	}
	testenv.Eventually(t, "the queries wait for the flush", func() bool { return s.conn.Stats().Open >= defaultQueries })
	b := s.NewBlock()
	b.Event(new(testEvent("topic", "orders", "", "", "topic created", 0)))
	_, err := s.Recorded(ctx, "block")
	if err := errors.Join(err, s.Write(ctx, "block", b)); err != nil {
		t.Error(err)
	}
	finishFlush()
	for range cap(results) {
		if err := <-results; err != nil {
			t.Fatal(err)
		}
	}
}

func TestAQueryWaitsForASlot(t *testing.T) {
	s := openPooled(t)
	query := func(ctx context.Context) error {
		return s.snapshot().query(ctx, func(driver.Rows) error { return nil }, "SELECT 1")
	}
	for range defaultQueries {
		s.slots <- struct{}{}
	}
	short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := query(short); !errors.Is(err, errBusy) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without a free slot: got %v, want errBusy and the context's error", err)
	}
	if err := query(trail.ForLookup(t.Context())); err != nil {
		t.Errorf("a lookup without a free slot: %v", err)
	}
	<-s.slots
	if err := errors.Join(query(t.Context()), query(t.Context())); err != nil {
		t.Errorf("with one free slot: %v", err)
	}
}

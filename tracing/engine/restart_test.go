//go:build integration && unix

package engine_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
)

// The engine is killed repeatedly during inserts. The client retries with the same token, and every
// acknowledged row is stored exactly once.
func TestKilledUnderInserts(t *testing.T) {
	t.Parallel()
	e := enginetest.New(t, t.TempDir())
	o := enginetest.Client(e)
	conn := connect(t, o)
	run(t, conn, "CREATE DATABASE d")
	run(t, conn, "CREATE TABLE d.t (id UInt64, name String) ENGINE = MergeTree ORDER BY id SETTINGS non_replicated_deduplication_window = 1000")

	const batch, kills = 1000, 4
	var acknowledged atomic.Uint64
	stop := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := uint64(0); ; {
			select {
			case <-stop:
				return
			default:
			}
			ctx := clickhouse.Context(context.Background(),
				clickhouse.WithSettings(clickhouse.Settings{"insert_deduplication_token": fmt.Sprint("batch", n)}))
			data := native(t, sequence(n*batch, batch), func(uint64) string { return "x" })
			if err := conn.InsertFormat(ctx, "Native", "INSERT INTO d.t", bytes.NewReader(data)); err != nil {
				if err := e.Ready(context.Background()); err != nil {
					t.Error(err)
					return
				}
				continue // the same batch, the same token
			}
			n++
			acknowledged.Store(n)
		}
	})
	for range kills {
		goal := acknowledged.Load() + 25
		for acknowledged.Load() < goal {
			time.Sleep(time.Millisecond) // let the writer make progress
		}
		starts := e.Starts()
		enginetest.Kill(t, e)
		deadline := time.Now().Add(enginetest.Timeout)
		for up, _ := e.Up(); !up || e.Starts() == starts; up, _ = e.Up() {
			if time.Now().After(deadline) {
				t.Fatal("not up again")
			}
			time.Sleep(time.Millisecond)
		}
	}
	close(stop)
	writer.Wait()
	want := acknowledged.Load() * batch
	if n := one[uint64](t, conn, "SELECT count() FROM d.t"); n != want {
		t.Errorf("%d rows, %d acknowledged", n, want)
	}
	if n := one[uint64](t, conn, "SELECT uniqExact(id) FROM d.t"); n != want {
		t.Errorf("%d different rows, %d acknowledged", n, want)
	}
	t.Logf("%d rows acknowledged over %d kills", want, kills)
}

// The supervisor replaces an engine that stops responding to pings.
func TestHangingEngineIsReplaced(t *testing.T) {
	lib, self := library(t)
	e, err := engine.Start(context.Background(), engine.Options{
		Library: lib, Dir: t.TempDir(), Sockets: shortDir(t), Command: []string{self},
	}.WithPings(50*time.Millisecond, 500*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if err := e.Ready(context.Background()); err != nil {
		t.Fatal(err)
	}
	pid := e.Pid()
	if pid == 0 { // kill(0) would stop the test's whole process group
		t.Fatal("the engine exited before it could be stopped")
	}
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	deadline := time.Now().Add(enginetest.Timeout)
	for up, _ := e.Up(); !up || e.Pid() == pid; up, _ = e.Up() {
		if time.Now().After(deadline) {
			t.Fatal("it is not replaced")
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// An engine that misses pings while it waits for a CPU may miss ten times as many before it is replaced.
func TestStarvedEngineGetsMoreTime(t *testing.T) {
	t.Parallel()
	lib, self := library(t)
	began := time.Now()
	var samples atomic.Int64 // two for each missed ping
	e, err := engine.Start(context.Background(), engine.Options{
		Library: lib, Dir: t.TempDir(), Sockets: shortDir(t), Command: []string{self},
	}.WithPings(50*time.Millisecond, 200*time.Millisecond).WithCPUWaits(func(int) map[string]time.Duration {
		samples.Add(1)
		return map[string]time.Duration{"1": time.Since(began)}
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if err := e.Ready(context.Background()); err != nil {
		t.Fatal(err)
	}
	pid := e.Pid()
	if pid == 0 {
		t.Fatal("the engine exited before it could be stopped")
	}
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(enginetest.Timeout); e.Pid() == pid; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it is never replaced")
		}
	}
	if n := samples.Load(); n < 2*20 {
		t.Errorf("replaced after about %d missed pings, want 20", n/2)
	}
}

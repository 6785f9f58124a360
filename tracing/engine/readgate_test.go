package engine

import (
	"testing"
	"testing/synctest"
	"time"
)

// Reads within readFresh of each other share one flush request.
func TestReadGateCoalescesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, gate := t.Context(), newReadGate(readTimeout)
		done, _ := gate.poll(ctx, "writer", 0)
		go func() {
			for ctx.Err() == nil {
				done, _ = gate.poll(ctx, "writer", done)
			}
		}()
		for i, step := range []struct {
			after time.Duration
			want  uint64
		}{{0, 1}, {0, 1}, {readFresh - time.Millisecond, 1}, {time.Millisecond, 2}} {
			time.Sleep(step.after)
			gate.flushWriters(ctx)
			gate.Lock()
			got := gate.writers["writer"].done
			gate.Unlock()
			if got != step.want {
				t.Errorf("read %d: %d flushes so far, want %d", i, got, step.want)
			}
		}
	})
}

// A writer that does not respond delays the first read by a bounded time, and later reads not at all.
func TestReadGateWaitsOnceForStalledWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := newReadGate(readTimeout)
		gate.poll(t.Context(), "writer", 0)
		for i, want := range []time.Duration{1500 * time.Millisecond, 0} {
			start := time.Now()
			gate.flushWriters(t.Context())
			if got := time.Since(start); got != want {
				t.Errorf("read %d waited %v, want %v", i, got, want)
			}
		}
	})
}

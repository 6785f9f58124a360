package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/engine"
)

// The embedded engine takes as long to write a few rows as thousands, so rows are held until a
// query needs them or these limits expire. The limit is shorter in a cluster, where the held rows
// of a dead node are missing until it returns.
const (
	holdAlone     = 30 * time.Second
	holdInCluster = 3 * time.Second
	flushAtEnd    = 2 * time.Second
)

// askReaders makes queries of the embedded engine trigger a flush of the held rows.
func (n *node) askReaders(ctx context.Context, t *trailReplica) {
	t.readers = engine.NewReaders(t.dial, t.flush)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var ended sync.WaitGroup
	ended.Go(func() { t.readers.Run(ctx) })
	n.onStop(func(context.Context) error { cancel(); ended.Wait(); return nil })
}

// hold is ship.Options.Hold.
func (t *trailReplica) hold(inCluster bool) func() time.Duration {
	if t.readers == nil {
		return nil
	}
	return func() time.Duration {
		switch {
		case !t.readers.Ask():
			return 0
		case inCluster:
			return holdInCluster
		}
		return holdAlone
	}
}

// flush writes the held rows of all broker groups.
func (t *trailReplica) flush(ctx context.Context) error {
	t.mu.Lock()
	errs := make(chan error, len(t.shippers))
	for _, s := range t.shippers {
		go func() { errs <- s.Flush(ctx) }()
	}
	t.mu.Unlock()
	var all error
	for range cap(errs) {
		all = errors.Join(all, <-errs)
	}
	return all
}

// flushSoon starts a flush in the background, for callers that poll.
func (t *trailReplica) flushSoon() {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), flushAtEnd)
		defer cancel()
		_ = t.flush(ctx) // rows that fail are written later
	}()
}

// flushLast writes the held rows at shutdown, within timeout, because other nodes may query them
// while this one is down.
func (t *trailReplica) flushLast(ctx context.Context, timeout time.Duration) {
	if t.readers == nil || !t.readers.Ask() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = t.flush(ctx) // the rest is derived from the log after the next start
}

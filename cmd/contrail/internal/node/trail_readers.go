package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/engine"
)

// How long rows wait for a reader of the embedded engine: it takes as long for a few rows as for thousands. What a node
// that dies had not written is missing until it is back, so in a cluster they wait for a shorter time.
const (
	holdAlone     = 30 * time.Second
	holdInCluster = 3 * time.Second
	flushAtEnd    = 2 * time.Second
)

// askReaders hears of those who read the embedded engine.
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

// flush has all broker groups' rows written.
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

// flushSoon is flush for who looks again.
func (t *trailReplica) flushSoon() {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), flushAtEnd)
		defer cancel()
		_ = t.flush(ctx) // what is not written now is written later
	}()
}

// flushLast writes what waits for a reader, as far as that is quick: others may read while this node is stopped.
func (t *trailReplica) flushLast(ctx context.Context, timeout time.Duration) {
	if t.readers == nil || !t.readers.Ask() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = t.flush(ctx) // the rest is made of the log after the next start
}

package replicas

import (
	"context"
	"errors"
	"time"

	"github.com/contrailmq/contrail/tracing/ship"
)

// The embedded engine takes as long to write a few rows as thousands, so rows are buffered until a query needs them in
// the store or the hold time expires. The hold time is shorter in a cluster, where the rows buffered by a failed node are missing
// until it returns.
const (
	holdOnSingleNode    = 30 * time.Second
	holdInCluster       = 3 * time.Second
	defaultFlushTimeout = 2 * time.Second
)

// hold returns the function for ship.Options.Hold, which says how long rows may be buffered.
func (t *replica) hold(inCluster bool) func() time.Duration {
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
		return holdOnSingleNode
	}
}

// flush writes the buffered rows of all broker groups.
func (t *replica) flush(ctx context.Context) error { return t.eachShipper(ctx, (*ship.Shipper).Flush) }

func (t *replica) flushForQuery(ctx context.Context) error {
	return t.eachShipper(ctx, (*ship.Shipper).FlushForQuery)
}

func (t *replica) eachShipper(ctx context.Context, f func(*ship.Shipper, context.Context) error) error {
	t.mu.Lock()
	errs := make(chan error, len(t.shippers))
	for _, s := range t.shippers {
		go func() { errs <- f(s, ctx) }()
	}
	t.mu.Unlock()
	var all error
	for range cap(errs) {
		all = errors.Join(all, <-errs)
	}
	return all
}

// flushSoon starts a flush in the background and returns immediately. The caller can poll the status to see when the
// rows have been written.
func (t *replica) flushSoon() {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), defaultFlushTimeout)
		defer cancel()
		_ = t.flush(ctx) // rows that fail are written later
	}()
}

// flushLast writes the buffered rows at shutdown, because other nodes may query them while this one is down. It gives
// up after timeout.
func (t *replica) flushLast(ctx context.Context, timeout time.Duration) {
	if t.readers == nil || !t.readers.Ask() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = t.flush(ctx) // the rest is derived from the log after the next start
}

// Flush writes the rows that are buffered for the replica that serves queries.
func (t *Set) Flush(ctx context.Context) error { return t.selected().flush(ctx) }

// Buffers reports whether rows are held back until a query needs them.
func (t *Set) Buffers() bool {
	r := t.selected()
	return r.readers != nil && r.readers.Ask()
}

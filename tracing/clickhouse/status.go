package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// progress holds the function that reports shipping progress.
type progress struct{ of func() trail.Status }

// Follow sets the source of shipping progress, normally the shipper's Status method.
func (s *Store) Follow(of func() trail.Status) { s.progress.Store(&progress{of}) }

// Progress returns the shipping progress, or the zero value if Follow has not been called.
func (s *Store) Progress() trail.Status {
	if p := s.progress.Load(); p != nil {
		return p.of()
	}
	return trail.Status{}
}

// A ping costs an idle embedded engine 15 ms of CPU. A healthy server is therefore pinged only
// every healthyPingEvery, unless a request has failed since the last ping.
const (
	pingEvery        = time.Second
	healthyPingEvery = 10 * time.Second
	pingTimeout      = 2 * time.Second
	// firstPingWait keeps the overview, which calls Status, within 2 s.
	firstPingWait = 900 * time.Millisecond
)

// health is the result of the last ping.
type health struct {
	up   bool
	text string
	at   time.Time
	// failedSince is set if a request has failed since the ping.
	failedSince bool
}

// stale reports whether it is time for another ping.
func (h *health) stale() bool {
	if h.up && !h.failedSince {
		return time.Since(h.at) >= healthyPingEvery
	}
	return time.Since(h.at) >= pingEvery
}

// Status implements trail.Reader. It pings the server in the background, at most once a second, and
// waits only for the first ping.
func (s *Store) Status() trail.Status {
	s = s.target(context.Background())
	asked, st := time.Now().UnixMicro(), s.Progress()
	switch { // the lag does not count the held rows, and every reader of an embedded engine sees those
	case st.ShippedToMicros == 0:
	case s.o.Alone:
		st.ShippedToMicros = max(st.ShippedToMicros, asked-st.LagMicros)
	case len(st.Replicas) > 0 && st.LagMicros <= toleratedLag: // no other node's lag exceeds that either
		st.ShippedToMicros = max(st.ShippedToMicros, asked-toleratedLag)
	}
	if s.memory != nil {
		st.StoreUp, st.StoreText = true, s.memory.describe()
		return st
	}
	s.mu.Lock()
	h, pinging, migrationError := s.mu.health, s.mu.pinging, s.mu.migrationError
	stale := h.stale()
	if stale && !pinging {
		s.mu.pinging = true
	}
	s.mu.Unlock()
	if stale && !pinging {
		pinged := make(chan health, 1)
		go func() { pinged <- s.ping() }()
		if h.at.IsZero() {
			select {
			case h = <-pinged:
			case <-time.After(firstPingWait):
			}
		}
	}
	if h.at.IsZero() {
		h.text = "the store has not responded yet"
	}
	if h.up && migrationError != "" { // a server without the tables counts as down
		h.up, h.text = false, fmt.Sprintf("%s is reachable, but the trail's tables are not ready: %s", h.text, migrationError)
	}
	if problem := s.shardProblem(); problem != "" {
		h.up, h.text = false, problem
	}
	st.StoreUp, st.StoreText = h.up, h.text
	return st
}

func (s *Store) ping() health {
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	h := health{up: true, at: time.Now()}
	var version string
	if err := s.conn.QueryRow(ctx, "SELECT version()").Scan(&version); err != nil {
		h.up, h.text = false, reason(err)
	} else {
		h.text = "ClickHouse " + version
		s.retrySchema(ctx)
	}
	s.mu.Lock()
	s.mu.health, s.mu.pinging = h, false
	s.mu.Unlock()
	return h
}

// retrySchema retries a failed migration. Without it, a node with no rows to ship and no queries
// would never recover. It also creates the tables of a new shard, which queries need even if it stays empty.
func (s *Store) retrySchema(ctx context.Context) {
	s.mu.Lock()
	failed := s.mu.migrationError != ""
	s.mu.Unlock()
	if failed || s.isShard {
		_ = s.Ready(ctx) // the next Status reports the result
	}
}

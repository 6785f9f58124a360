package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// progress is who knows how far the shipping is.
type progress struct{ of func() trail.Status }

// Follow names who knows how far the shipping is: the shipper's Status.
func (s *Store) Follow(of func() trail.Status) { s.progress.Store(&progress{of}) }

// Progress is how far the shipping is; zero when nobody knows.
func (s *Store) Progress() trail.Status {
	if p := s.progress.Load(); p != nil {
		return p.of()
	}
	return trail.Status{}
}

// completeTo is up to when all is in the store, for queries that follow. Writers of an embedded engine write when
// somebody reads, so it is read first.
func (s *Store) completeTo(ctx context.Context) int64 {
	if s.o.OwnHeader != "" {
		// if it fails, so will the queries that follow
		_ = s.query(ctx, func(driver.Rows) error { return nil }, "SELECT dummy FROM system.one")
	}
	return s.Progress().ShippedToMicros
}

// A question that comes once a second takes an idle embedded engine 15 ms of CPU. A server that was well is asked again
// soon only when something failed meanwhile.
const (
	pingEvery   = time.Second
	wellEvery   = 10 * time.Second
	pingTimeout = 2 * time.Second
	// firstPingWait keeps the overview, which calls Status, within 2 s.
	firstPingWait = 900 * time.Millisecond
)

// health is what the last ping said.
type health struct {
	up   bool
	text string
	at   time.Time
	// something failed since
	doubted bool
}

// stale says that the server must be asked again.
func (h *health) stale() bool {
	if h.up && !h.doubted {
		return time.Since(h.at) >= wellEvery
	}
	return time.Since(h.at) >= pingEvery
}

// Status implements trail.Reader. It asks the server at most once a second, seldom while all is well, and waits for
// the answer only the first time.
func (s *Store) Status() trail.Status {
	st := s.Progress()
	s.mu.Lock()
	h, asking, unmade := s.mu.health, s.mu.asking, s.mu.unmade
	stale := h.stale()
	if stale && !asking {
		s.mu.asking = true
	}
	s.mu.Unlock()
	if stale && !asking {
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
	if h.up && unmade != "" { // a server without the trail's tables is no store
		h.up, h.text = false, fmt.Sprintf("%s has no tables of the trail: %s", h.text, unmade)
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
		s.again(ctx)
	}
	s.mu.Lock()
	s.mu.health, s.mu.asking = h, false
	s.mu.Unlock()
	return h
}

// again makes the tables when that failed before: a node that has nothing to ship, and is asked nothing, would not find
// out that it is possible now.
func (s *Store) again(ctx context.Context) {
	s.mu.Lock()
	failed := s.mu.unmade != ""
	s.mu.Unlock()
	if failed {
		_ = s.Ready(ctx) // the next status tells
	}
}

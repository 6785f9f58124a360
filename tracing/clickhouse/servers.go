package clickhouse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/trail"
)

// servers tracks the failures of ClickHouse replicas. Replicas that never failed are tried first, followed by those
// whose last failure is oldest.
type servers struct {
	sync.Mutex
	failed map[string]time.Time // time of the last failure, by host:port
	empty  string               // the server that most recently reported a missing table or database
}

// dial connects to the first server that responds. It divides the timeout among the servers, so
// that a dead one cannot use all of it.
func (s *servers) dial(ctx context.Context, _ int, o *clickhouse.Options, dial clickhouse.Dial) (
	r clickhouse.DialResult, err error) {
	all := slices.Clone(o.Addr)
	s.Lock()
	slices.SortStableFunc(all, func(a, b string) int { return s.failed[a].Compare(s.failed[b]) })
	s.Unlock()
	for _, addr := range all {
		share, cancel := context.WithTimeout(ctx, dialTimeout/time.Duration(len(all)))
		r, err = dial(share, addr, o)
		cancel()
		if err == nil {
			return r, nil
		}
	}
	return r, err
}

// failedSince reports whether a server has failed after time t.
func (s *servers) failedSince(host string, t time.Time) bool {
	s.Lock()
	defer s.Unlock()
	return s.failed[host].After(t)
}

func (s *servers) markFailed(host string) {
	s.Lock()
	defer s.Unlock()
	s.failed[host] = time.Now()
}

func (s *servers) lacksTable(host string) {
	s.Lock()
	defer s.Unlock()
	s.empty = host
}

// avoidEmpty marks the server that last reported a missing table as failed. Such a report alone is not a failure,
// because no replica of a new cluster has tables.
func (s *servers) avoidEmpty() {
	s.Lock()
	defer s.Unlock()
	s.failed[s.empty] = time.Now()
}

// errDead means that a connection's server failed, on this connection or another. A new connection
// may reach a healthy server.
var errDead = errors.New("the server did not respond")

// transport is the HTTP transport of one driver connection. It records how much each query read
// and, if there are several servers, detects those that stop responding.
type transport struct {
	http.RoundTripper
	servers *servers // nil if there is only one server
	header  string   // Options.OwnHeader
	created time.Time
	isCloud func() bool // may be nil
}

func (t transport) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	if ctx := r.Context(); t.header != "" {
		r = r.Clone(ctx)
		if isForWriter(ctx) || ctx.Value(flushedKey{}) != nil {
			r.Header.Set(t.header, "1")
		}
		switch {
		case isForWriter(ctx):
		case trail.IsLookup(ctx):
			r.Header.Set(trail.QueryKindHeader, trail.LookupQuery)
		case ctx.Value(queryKey{}) != nil:
			r.Header.Set(trail.QueryKindHeader, trail.OtherQuery)
		}
	}
	if t.isCloud != nil && t.isCloud() {
		r = readConsistently(r)
	}
	if t.servers == nil {
		resp, err = t.RoundTripper.RoundTrip(r)
	} else {
		resp, err = t.watched(r)
	}
	if err != nil || resp.StatusCode != http.StatusOK {
		// The driver abandons a connection whose first request fails, so close it here. If it is still in use, it is
		// closed when it becomes idle.
		t.CloseIdleConnections()
	}
	if u, ok := r.Context().Value(usageKey{}).(*usage); ok && err == nil {
		u.host.Store(&r.URL.Host)
		u.add(resp.Header.Get("X-ClickHouse-Summary"))
	}
	return resp, err
}

// CloseIdleConnections is how the driver closes a connection. Without it the socket stays open, and a node soon uses up
// the streams that it may open to another node's engine.
func (t transport) CloseIdleConnections() {
	if c, ok := t.RoundTripper.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

type (
	forWriterKey struct{}
	queryKey     struct{} // the request is a query of the trail's rows
	flushedKey   struct{} // the query has a view, so the writers need not flush for it
)

// forWriter marks a context's requests as needed for writing rows; see Options.OwnHeader.
func forWriter(ctx context.Context) context.Context {
	return context.WithValue(ctx, forWriterKey{}, true)
}

func isForWriter(ctx context.Context) bool { return ctx.Value(forWriterKey{}) != nil }

// Ping interval and timeout for watched. A healthy server responds to pings even during a slow query.
const (
	watchEvery   = 2 * time.Second
	watchTimeout = 2 * time.Second
)

// watched is like RoundTrip, but cancels the request if the server stops responding to pings.
func (t transport) watched(r *http.Request) (*http.Response, error) {
	if t.servers.failedSince(r.URL.Host, t.created) {
		return nil, errDead
	}
	ctx, cancel := context.WithCancel(r.Context())
	answered := make(chan struct{})
	go func() {
		for {
			select {
			case <-answered:
				return
			case <-time.After(watchEvery):
			}
			if t.ping(ctx, r.URL) {
				continue
			}
			select {
			case <-answered: // the response just arrived, and its body is being read
			default:
				cancel()
			}
			return
		}
	}()
	resp, err := t.RoundTripper.RoundTrip(r.WithContext(ctx))
	close(answered)
	if err != nil {
		cancel()
		if !errors.Is(r.Context().Err(), context.Canceled) {
			t.servers.markFailed(r.URL.Host)
			err = fmt.Errorf("%w: %w", errDead, err)
		}
		return nil, err
	}
	switch code, _ := strconv.Atoi(resp.Header.Get("X-ClickHouse-Exception-Code")); code {
	case codeReadOnly, codeNoKeeper, codeKeeperFailed:
		// A replica that has lost its connection to Keeper still answers pings and queries, but with stale data.
		t.servers.markFailed(r.URL.Host)
	case codeUnknownTable, codeUnknownDatabase:
		t.servers.lacksTable(r.URL.Host)
	}
	resp.Body = &body{resp.Body, cancel}
	return resp, nil
}

// ping reports whether the server responds on a separate connection.
func (t transport) ping(ctx context.Context, of *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	to := url.URL{Scheme: of.Scheme, Host: of.Host, Path: "/ping"}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil {
		return false
	}
	resp, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return false
	}
	return resp.Body.Close() == nil
}

// body cancels its request's context when it is closed.
type body struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b *body) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// usage sums the rows and bytes read by the queries that share a context.
type usage struct {
	rows, bytes atomic.Uint64
	host        atomic.Pointer[string] // the server that responded last
}

type usageKey struct{}

func (u *usage) add(summary string) {
	var sum struct {
		Rows  string `json:"read_rows"`
		Bytes string `json:"read_bytes"`
	}
	if json.Unmarshal([]byte(summary), &sum) == nil {
		rows, _ := strconv.ParseUint(sum.Rows, 10, 64)
		bytes, _ := strconv.ParseUint(sum.Bytes, 10, 64)
		u.rows.Add(rows)
		u.bytes.Add(bytes)
	}
}

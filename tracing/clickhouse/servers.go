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
)

// servers are the replicas that the store may ask. The one whose last failure is the oldest is asked first.
type servers struct {
	sync.Mutex
	failed map[string]time.Time // when one did not answer, by host:port
	empty  string               // the last one that reported a missing table or database
}

// dial connects to a server that answers. Each has its share of the time, so that a dead one does not use up the
// others'.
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

// failedSince says whether a server did not answer after a time.
func (s *servers) failedSince(host string, t time.Time) bool {
	s.Lock()
	defer s.Unlock()
	return s.failed[host].After(t)
}

func (s *servers) fails(host string) {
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

// errDead is the answer of a connection whose server did not answer it, or another one meanwhile: a new connection
// finds a server that does.
var errDead = errors.New("the server did not answer")

// transport carries the requests of one connection. With several servers it finds out those that do not answer; it
// reads what a server says that a query cost.
type transport struct {
	http.RoundTripper
	servers *servers // nil: there is one only, and nothing to choose
	header  string   // Options.OwnHeader
	made    time.Time
}

func (t transport) RoundTrip(r *http.Request) (answer *http.Response, err error) {
	if t.header != "" && r.Context().Value(ownKey{}) != nil {
		r = r.Clone(r.Context())
		r.Header.Set(t.header, "1")
	}
	if t.servers == nil {
		answer, err = t.RoundTripper.RoundTrip(r)
	} else {
		answer, err = t.watched(r)
	}
	if err != nil || answer.StatusCode != http.StatusOK {
		// The driver abandons a connection whose first request fails. This also closes it when it becomes idle.
		t.CloseIdleConnections()
	}
	if u, ok := r.Context().Value(usageKey{}).(*usage); ok && err == nil {
		u.add(answer.Header.Get("X-ClickHouse-Summary"))
	}
	return answer, err
}

// CloseIdleConnections is how the driver closes a connection. Without it the socket stays open, and a node soon uses up
// the streams that it may open to another node's engine.
func (t transport) CloseIdleConnections() {
	if c, ok := t.RoundTripper.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

type ownKey struct{}

// own marks what is asked not for a reader, but because the writing of rows needs it.
func own(ctx context.Context) context.Context { return context.WithValue(ctx, ownKey{}, true) }

// Times of watched. A query may take long; a server that is well answers a ping meanwhile.
const (
	watchEvery  = 2 * time.Second
	watchAnswer = 2 * time.Second
)

// watched is RoundTrip that ends when the server answers nobody any more.
func (t transport) watched(r *http.Request) (*http.Response, error) {
	if t.servers.failedSince(r.URL.Host, t.made) {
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
			case <-answered: // just now: its body is being read
			default:
				cancel()
			}
			return
		}
	}()
	answer, err := t.RoundTripper.RoundTrip(r.WithContext(ctx))
	close(answered)
	if err != nil {
		cancel()
		if !errors.Is(r.Context().Err(), context.Canceled) {
			t.servers.fails(r.URL.Host)
			err = fmt.Errorf("%w: %w", errDead, err)
		}
		return nil, err
	}
	switch code, _ := strconv.Atoi(answer.Header.Get("X-ClickHouse-Exception-Code")); code {
	case codeReadOnly, codeNoKeeper, codeKeeperFailed:
		// A replica that has lost its connection to Keeper still answers pings and queries, but with stale data.
		t.servers.fails(r.URL.Host)
	case codeUnknownTable, codeUnknownDatabase:
		t.servers.lacksTable(r.URL.Host)
	}
	answer.Body = &body{answer.Body, cancel}
	return answer, nil
}

// ping asks a server over another connection.
func (t transport) ping(ctx context.Context, of *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, watchAnswer)
	defer cancel()
	to := url.URL{Scheme: of.Scheme, Host: of.Host, Path: "/ping"}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	if err != nil {
		return false
	}
	answer, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return false
	}
	return answer.Body.Close() == nil
}

// body ends its request's context when it was read.
type body struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b *body) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// usage is what queries read; those of one context add up.
type usage struct{ rows, bytes atomic.Uint64 }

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

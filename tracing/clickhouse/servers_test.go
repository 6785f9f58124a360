package clickhouse

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

// watchConns makes a store's connections observable. The returned function waits until all of them are closed.
func watchConns(t *testing.T, o *Options) (awaitClosed func()) {
	var mu sync.Mutex
	open, dialed, dial := map[net.Conn]bool{}, 0, o.Dial
	if dial == nil {
		dial = func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", o.Addr) }
	}
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		c, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		mu.Lock()
		defer mu.Unlock()
		open[c] = true
		dialed++
		return watchedConn{c, func() { mu.Lock(); defer mu.Unlock(); delete(open, c) }}, nil
	}
	return func() {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			mu.Lock()
			left, all := len(open), dialed
			mu.Unlock()
			if left == 0 && all > 0 {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%d of %d connections are still open", left, all)
			}
		}
	}
}

type watchedConn struct {
	net.Conn
	closed func()
}

func (c watchedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func TestCloseClosesConnections(t *testing.T) {
	o := pooledOptions(t)
	awaitClosed := watchConns(t, &o)
	s := open(t, o)
	count(t, s, "SELECT toUInt64(1)")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	awaitClosed()
}

func TestARejectedConnectionIsClosed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "too many queries", http.StatusServiceUnavailable)
	}))
	defer server.Close()
	o := Options{Addr: server.Listener.Addr().String()}
	awaitClosed := watchConns(t, &o)
	if h := open(t, o).ping(); h.up {
		t.Fatal("the store is up")
	}
	awaitClosed()
}

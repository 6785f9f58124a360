package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"time"
)

// dropped counts the bytes of rows that remoteStore discarded.
var dropped atomic.Uint64

// remoteStore imitates a ClickHouse server on another machine, so that the trail can be measured without an engine
// that competes for the broker's cores. It reads and discards inserts, and forwards other queries to the engine at
// socket. The address is a value for trail.engine.
func remoteStore(socket string) (address string, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	engine := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "engine" },
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}},
	}
	s := http.Server{ReadHeaderTimeout: 10 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasPrefix(r.URL.Query().Get("query"), "INSERT") {
				engine.ServeHTTP(w, r)
				return
			}
			if n, err := io.Copy(io.Discard, r.Body); err == nil {
				dropped.Add(uint64(n))
			}
		})}
	go func() { _ = s.Serve(l) }() // until stop
	return "clickhouse://" + l.Addr().String() + "/elsewhere", func() { _ = s.Close() }, nil
}

package clickhouse

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// According to ClickHouse's documentation, cloud_mode is 1 in ClickHouse Cloud, and a read through its load balancer sees all
// earlier inserts only with select_sequential_consistency. The server here differs from an ordinary one only in that setting.
func TestCloud(t *testing.T) {
	o := testOptions(t)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: o.Addr})
	upstream := &http.Transport{}
	if dial := o.Dial; dial != nil {
		upstream.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	}
	t.Cleanup(upstream.CloseIdleConnections)
	proxy.Transport = upstream
	var isCloud atomic.Bool
	var consistent, stale, alters atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		params := r.URL.Query()
		if params.Get("select_sequential_consistency") == "1" {
			consistent.Add(1)
		} else if bytes.Contains(body, []byte(o.Database+".")) {
			stale.Add(1)
		}
		if bytes.HasPrefix(body, []byte("ALTER")) {
			alters.Add(1)
		}
		if isCloud.Load() {
			params.Set("cloud_mode", "1")
			r.URL.RawQuery = params.Encode()
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	var log bytes.Buffer
	o.Dial, o.Addr, o.Log = nil, server.Listener.Addr().String(), slog.New(slog.NewTextHandler(&log, nil))

	writeMessage(t, open(t, o), 1)
	if consistent.Load() > 0 || strings.Contains(log.String(), "Cloud") {
		t.Errorf("an ordinary server got %d consistent reads, and the log is %s", consistent.Load(), &log)
	}

	isCloud.Store(true)
	stale.Store(0)
	s := open(t, o)
	writeMessage(t, s, 2)
	if _, err := s.Decide(t.Context(), trail.Cut{Broker: "broker-a", Seq: 1}); err != nil {
		t.Error(err)
	}
	if l, err := s.Lifecycle(t.Context(), "ID000002"); err != nil || l.Answer != trail.Found {
		t.Errorf("got %+v, %v", l, err)
	}
	if stale.Load() > 0 || consistent.Load() == 0 {
		t.Errorf("%d requests can read stale rows, and %d cannot", stale.Load(), consistent.Load())
	}
	if n := strings.Count(log.String(), "notGuaranteed"); n != 1 {
		t.Errorf("the log has %d notices: %s", n, &log)
	}
	forgetful := count(t, s, "SELECT count() FROM system.tables WHERE database = {db:String} AND engine LIKE '%MergeTree'"+
		" AND name != 'migrations' AND engine_full NOT LIKE '%replicated_deduplication_window_seconds = 604800%'", arg("db", o.Database))
	if forgetful > 0 {
		t.Errorf("%d tables forget their tokens within a week", forgetful)
	}

	alters.Store(0)
	if ready(t, open(t, o)); alters.Load() > 0 {
		t.Errorf("a restart ran %d ALTER statements", alters.Load())
	}
}

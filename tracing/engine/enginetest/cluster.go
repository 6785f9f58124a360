package enginetest

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Names of the clusters that a test's engine knows. Each has two shards.
const (
	Sharded  = "sharded"  // both shards work
	Degraded = "degraded" // the second shard is unreachable
)

// ShardedEnv is the environment variable that makes the trail's tests read through Distributed tables if it is set.
const ShardedEnv = "CONTRAIL_TEST_SHARDED"

//go:embed clusters.xml
var clusters []byte

// defineClusters adds the clusters to the configuration of the engine in a directory.
func defineClusters(dir string) error {
	dir = filepath.Join(dir, "conf.d")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "clusters.xml"), clusters, 0o600)
}

// needsKeeper lists the clauses that need Keeper or other servers, with their replacements.
var needsKeeper = []struct {
	clause *regexp.Regexp
	with   string
}{
	{regexp.MustCompile(` ON CLUSTER \S+`), ""},
	{regexp.MustCompile(`clusterAllReplicas\('[\w-]+', system\.tables\)`), "system.tables"},
	{regexp.MustCompile(`ENGINE = Replicated`), "ENGINE = "},
	{regexp.MustCompile(`replicated_deduplication_window = (\d+), replicated_deduplication_window_seconds = \d+`),
		"non_replicated_deduplication_window = $1"},
}

// splitBy holds the column that decides which shard a row of each table appears to be on. Both shards have the
// whole index of keys, because its rows cannot be assigned to their messages.
var splitBy = map[string]string{"messages": "position", "deliveries": "sent", "settlements": "position",
	"steps": "position", "happenings": "at", "ship_log": "block", "rollup_minute": "minute", "attempts": "span"}

var distributedTable = regexp.MustCompile(`FROM (\w+)\.\w+_all\b`)

// A Member simulates one server of a ClickHouse cluster. It forwards statements to a single server, without the
// clauses that need Keeper.
//
// Distributed tables are real, but both of their shards read the same table. A filter assigns each shard half of the
// rows, without regard to broker groups, so a query is only correct if it combines the shards properly.
type Member struct {
	Shard string // the value of the shard macro; the default is "1"
	proxy *httputil.ReverseProxy
}

// NewMember returns a member that forwards to the server at addr. If dial is not nil, it makes the connections.
func NewMember(t testing.TB, addr string, dial func(context.Context) (net.Conn, error)) *Member {
	transport := &http.Transport{}
	if dial != nil {
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	}
	t.Cleanup(transport.CloseIdleConnections)
	m := &Member{proxy: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})}
	m.proxy.Transport = transport
	return m
}

// ServeHTTP implements http.Handler.
func (m *Member) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if params := r.URL.Query(); !params.Has("query") { // otherwise the body holds the rows of an insert
		sql, _ := io.ReadAll(r.Body)
		for _, c := range needsKeeper {
			sql = c.clause.ReplaceAll(sql, []byte(c.with))
		}
		sql = bytes.ReplaceAll(sql, []byte("getMacro('shard')"), []byte("'"+cmp.Or(m.Shard, "1")+"'"))
		if table := distributedTable.FindSubmatch(sql); table != nil {
			var filters []string
			for name, column := range splitBy {
				filters = append(filters, fmt.Sprintf("'%s.%s':'cityHash64(%s) %% 2 + 1 = shardNum()'", table[1], name, column))
			}
			params.Set("additional_table_filters", "{"+strings.Join(filters, ",")+"}")
			r.URL.RawQuery = params.Encode()
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(sql)), int64(len(sql))
	}
	m.proxy.ServeHTTP(w, r)
}

// Shards starts a member for each of two shards, and returns their addresses in the form that trail.engine takes. The
// arguments are those of NewMember.
func Shards(t testing.TB, addr string, dial func(context.Context) (net.Conn, error)) string {
	var addrs []string
	for _, shard := range []string{"1", "2"} {
		m := NewMember(t, addr, dial)
		m.Shard = shard
		server := httptest.NewServer(m)
		t.Cleanup(server.Close)
		addrs = append(addrs, server.Listener.Addr().String())
	}
	return strings.Join(addrs, ";")
}

package reconciliation

import (
	"context"
	"net"
	"os"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// stores counts the calls of openStore. Every other store evaluates all scans in SQL, as it would for a busy group.
var stores atomic.Int64

const keepFor = 20_000 * 24 * time.Hour

// openStore returns an empty trail that is always up to date, and in which nothing expires.
func openStore(t testing.TB, removals ...trail.Removal) *clickhouse.Reader {
	t.Helper()
	if isInMemory(t) {
		return openInMemory(t, removals)
	}
	c := enginetest.Pooled(t, "migrations")
	o := clickhouse.Options{Addr: c.Addr[0], Database: c.Auth.Database, User: c.Auth.Username, Password: c.Auth.Password,
		KeepFor: keepFor, Unfocused: stores.Add(1)%2 == 0, Removals: func() trail.Removals { return removals },
		IDHasher: func() *trail.IDHasher { return testHasher }}
	if c.DialContext != nil {
		o.Dial = func(ctx context.Context) (net.Conn, error) { return c.DialContext(ctx, "") }
	}
	if os.Getenv(enginetest.ShardedEnv) != "" {
		o.Addr, o.Dial, o.Cluster = enginetest.Shards(t, o.Addr, o.Dial), nil, enginetest.Sharded
	}
	s, err := clickhouse.Open(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	must(t, s.Ready(t.Context()))
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: time.Now().UnixMicro()} })
	return s.Read(trail.Everything)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns a reconciliation with its statement and all its messages, and checks that those agree.
func run(t *testing.T, s *clickhouse.Reader, q reconcile.Query) (*reconcile.Reconciliation, *reconcile.Statement,
	[]reconcile.Message) {
	t.Helper()
	q.AlwaysTotals = true
	ctx := trail.Pin(t.Context())
	r, err := reconcile.Open(ctx, s, q)
	must(t, err)
	const step = 7_000_000
	statement, parts, err := r.OverTime(ctx, step)
	must(t, err)
	counted, err := r.Statement(ctx)
	if must(t, err); !reflect.DeepEqual(counted.Rows, statement.Rows) {
		t.Errorf("the store counts %+v, but the records say %+v", counted.Rows, statement.Rows)
	}
	all, listed := list(t, r, reconcile.Selection{Limit: 1 << 30}), map[reconcile.Row]int64{}
	timed := map[reconcile.Part]int64{}
	for _, m := range all {
		listed[m.Row]++
		if m.StoredMicros > 0 {
			timed[reconcile.Part{FromMicros: m.StoredMicros / step * step, Row: m.Row,
				Reason: map[bool]string{true: m.Reason}[m.Row == reconcile.Pending]}]++
		}
	}
	for _, p := range parts {
		if want := timed[reconcile.Part{FromMicros: p.FromMicros, Row: p.Row, Reason: p.Reason}]; p.Messages != want || len(parts) != len(timed) {
			t.Fatalf("got %+v among %d parts, want %d messages and %d parts", p, len(parts), want, len(timed))
		}
	}
	for _, row := range statement.Rows {
		if row.Messages != listed[row.Row] {
			t.Errorf("row %s counts %d messages and lists %d", row.Row, row.Messages, listed[row.Row])
		}
		for _, reason := range row.Reasons {
			if reason.Text == "" {
				t.Errorf("%s.%s has no text", row.Row, reason.Reason)
			}
		}
	}
	if int64(len(all)) != statement.Stored {
		t.Errorf("the rows add up to %d, want %d", len(all), statement.Stored)
	}
	return r, statement, all
}

func list(t *testing.T, r *reconcile.Reconciliation, s reconcile.Selection) (all []reconcile.Message) {
	t.Helper()
	_, err := r.List(trail.Pin(t.Context()), s, func(m *reconcile.Message) error {
		all = append(all, *m)
		return nil
	})
	must(t, err)
	return all
}

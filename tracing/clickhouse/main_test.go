package clickhouse

import (
	"context"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// testKeepFor is long enough that the fixed timestamps in tests never expire.
const testKeepFor = 20_000 * 24 * time.Hour

// testOptions returns the options of a store in a new database, for tests of migrations and other schema changes.
func testOptions(t testing.TB) Options {
	t.Helper()
	return storeOptions(enginetest.Options(t))
}

// pooledOptions returns the options of a store that has no rows but may already be migrated. Migrating takes far more
// CPU time than most tests do.
func pooledOptions(t testing.TB) Options {
	t.Helper()
	return storeOptions(enginetest.Pooled(t, migrationsTable))
}

func storeOptions(c *clickhouse.Options) Options {
	o := Options{Addr: c.Addr[0], Database: c.Auth.Database, User: c.Auth.Username, Password: c.Auth.Password,
		KeepFor: testKeepFor,
		Log:     slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))}
	o.IDHasher = func() *trail.IDHasher { return testHasher }
	if c.DialContext != nil {
		o.Dial = func(ctx context.Context) (net.Conn, error) { return c.DialContext(ctx, "") }
	}
	return o
}

func open(t testing.TB, o Options) *Reader {
	t.Helper()
	s, err := Open(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s.all()
}

// openPooled returns an empty, migrated store. It migrates up front, because on a busy machine a migration can outlast
// the timeout of the query that would otherwise trigger it.
func openPooled(t testing.TB) *Reader {
	t.Helper()
	o := pooledOptions(t)
	if os.Getenv(enginetest.ShardedEnv) != "" {
		o = sharded(t, o, enginetest.Sharded)
	}
	s := open(t, o)
	ready(t, s)
	return s
}

// embeddedOnly skips a test of backups or refills on a real server. Only embedded engines have them, and they exchange
// blocks in a revision of the Native format that a server does not send.
func embeddedOnly(t testing.TB) {
	if os.Getenv(enginetest.ServersEnv) != "" {
		t.Skip("only embedded engines copy rows")
	}
}

// ready creates a store's tables and views.
func ready(t testing.TB, s *Reader) {
	t.Helper()
	if err := s.Ready(context.Background()); err != nil {
		t.Fatal(err)
	}
	s.work.Wait()
}

// write stores the rows that f adds.
func write(t testing.TB, s *Reader, token string, f func(trail.Sink)) {
	t.Helper()
	if s.memory == nil {
		ready(t, s)
	}
	b := s.NewBlock()
	f(derivetest.Transient(b))
	if err := s.Write(context.Background(), token, b); err != nil {
		t.Fatal(err)
	}
}

// count runs a query that returns a single number.
func count(t testing.TB, s *Reader, sql string, args ...any) uint64 {
	t.Helper()
	var n uint64
	if err := s.conn.QueryRow(context.Background(), sql, args...).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

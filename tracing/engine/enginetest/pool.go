package enginetest

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/ClickHouse/clickhouse-go/v2"
)

// pool holds the databases created by Pooled that no test is using.
var pool struct {
	sync.Mutex
	free []*clickhouse.Options
}

// Pooled is like Options, but the database may already have the tables that an earlier test created, which saves the
// cost of creating them again. The test has the database to itself and must not change existing tables' definitions.
// When it ends, all tables except those named in keep are truncated, which also clears their deduplication tokens.
func Pooled(t testing.TB, keep ...string) *clickhouse.Options {
	t.Helper()
	o := takeFromPool()
	if o == nil {
		o = createDatabase(t)
	}
	t.Cleanup(func() {
		if t.Failed() { // its schema may be incomplete
			_ = dropDatabase(o)
			return
		}
		if err := truncate(o, keep); err != nil {
			t.Error(err)
			return
		}
		pool.Lock()
		defer pool.Unlock()
		pool.free = append(pool.free, o)
	})
	return new(*o)
}

// takeFromPool returns nil if the pool is empty.
func takeFromPool() *clickhouse.Options {
	pool.Lock()
	defer pool.Unlock()
	if len(pool.free) == 0 {
		return nil
	}
	o := pool.free[0]
	pool.free = pool.free[1:]
	return o
}

// dropPool drops the pooled databases, so that none is left on an external server.
func dropPool() {
	for o := takeFromPool(); o != nil; o = takeFromPool() {
		_ = dropDatabase(o)
	}
}

func truncate(o *clickhouse.Options, keep []string) error {
	conn, err := clickhouse.Open(new(*o))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx := context.Background()
	var tables []struct {
		Name string `ch:"table"`
	}
	err = conn.Select(ctx, &tables, "SELECT DISTINCT table FROM system.parts WHERE active AND rows > 0 AND database = ?",
		o.Auth.Database)
	if err != nil {
		return err
	}
	for _, table := range tables {
		if slices.Contains(keep, table.Name) {
			continue
		}
		if err := conn.Exec(ctx, "TRUNCATE TABLE "+o.Auth.Database+"."+table.Name); err != nil {
			return err
		}
	}
	return nil
}

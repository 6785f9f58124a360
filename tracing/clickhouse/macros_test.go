package clickhouse

import (
	"strings"
	"sync/atomic"
	"testing"
)

func TestMissingMacros(t *testing.T) {
	var hasMacros atomic.Bool
	o := rewriting(t, testOptions(t), func(sql string) string {
		if hasMacros.Load() {
			return sql
		}
		return strings.Replace(sql, "FROM system.macros", "FROM system.macros WHERE 0", 1)
	})
	s := open(t, o)
	if err := s.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "define replica and shard under <macros>") {
		t.Errorf("got %v", err)
	}
	if n := count(t, s, "SELECT count() FROM system.tables WHERE database = {db:String}", arg("db", o.Database)); n > 0 {
		t.Errorf("%d tables were created", n)
	}

	hasMacros.Store(true)
	writeMessage(t, s, 1)

	// Tables that exist already have their paths.
	hasMacros.Store(false)
	writeMessage(t, open(t, o), 2)
}

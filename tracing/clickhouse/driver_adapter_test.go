package clickhouse

import (
	"context"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
)

func TestStatementsEndWithTheirRequest(t *testing.T) {
	s := openPooled(t)
	limitOf := func(ctx context.Context) (seconds float64) {
		if err := s.conn.QueryRow(ctx, "SELECT toFloat64(getSetting('max_execution_time'))").Scan(&seconds); err != nil {
			t.Fatal(err)
		}
		return seconds
	}
	ownLimit := clickhouse.Context(t.Context(), clickhouse.WithSettings(clickhouse.Settings{"max_execution_time": 70}))
	if got := limitOf(ownLimit); got != 70 {
		t.Errorf("without a deadline, a limit of 70 s became %v s", got)
	}
	for name, parent := range map[string]context.Context{"no limit": t.Context(), "a limit": ownLimit} {
		ctx, cancel := context.WithTimeout(parent, time.Hour)
		defer cancel()
		if got := limitOf(ctx); got < 3000 || got > 3605 {
			t.Errorf("with %s of its own and an hour left, a statement may take %v s", name, got)
		}
	}
}

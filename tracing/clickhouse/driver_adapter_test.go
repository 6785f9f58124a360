package clickhouse

import (
	"context"
	"testing"
	"time"
)

func TestStatementsEndWithTheirRequest(t *testing.T) {
	embeddedOnly(t)
	s := openPooled(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	var seconds float64
	if err := s.conn.QueryRow(ctx, "SELECT toFloat64(getSetting('max_execution_time'))").Scan(&seconds); err != nil {
		t.Fatal(err)
	}
	if seconds < 3000 || seconds > 3605 {
		t.Errorf("with an hour left, the server's limit is %v s", seconds)
	}
}

package clickhouse

import (
	"testing"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"
)

func TestStreamThatFailsLateIsAnError(t *testing.T) {
	s, rows := openPooled(t), 0
	err := s.snapshot().stream(t.Context(), func(driver.Rows) error { rows++; return nil },
		"SELECT toInt64(number), throwIf(number = 2000000) FROM numbers(3000000)")
	if err == nil || rows > 2_000_000 {
		t.Errorf("got %d rows and the error %v", rows, err)
	}
}

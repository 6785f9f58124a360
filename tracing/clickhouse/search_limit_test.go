package clickhouse

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The newest messages of a topic are spread over several parts, each with fewer than the limit. ClickHouse 26.5 then took the threshold for
// its top-K filter from the column topic, and failed to parse that as a time.
func TestSearchWithALimitAcrossParts(t *testing.T) {
	const parts, each, limit = 8, 300, 500
	s := openPooled(t)
	for part := range int64(parts) {
		write(t, s, fmt.Sprint("part", part), func(sink trail.Sink) {
			for i := range int64(each) {
				n := i*parts + part
				m := trail.StoredMessage{Message: trail.Message{ID: fmt.Sprint("ID", n), Topic: "orders", Broker: "broker-a", QueueOffset: n,
					Position: n, AppendedMicros: at + n*1000}}
				sink.Message(&m)
			}
		})
	}
	m, err := s.Search(t.Context(), trail.Query{Topic: "orders", FromMicros: at, ToMicros: at + 10*second, Limit: limit})
	if err != nil || len(m.Messages) != limit {
		t.Fatalf("got %d messages: %s, %v", len(m.Messages), m.Reason, err)
	}
	for i := range m.Messages {
		if got, want := m.Messages[i].QueueOffset, int64(parts*each-1-i); got != want {
			t.Fatalf("message %d has the offset %d, want %d", i, got, want)
		}
	}
}

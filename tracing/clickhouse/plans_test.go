//go:build integration

package clickhouse

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// plannedByTheEngine skips a test of plans where another server is tested: older ones read more for the same answer.
func plannedByTheEngine(t *testing.T) {
	if os.Getenv(enginetest.AddressEnv) != "" {
		t.Skip("plans are held for the embedded engine")
	}
}

func TestALookupThroughTheViewUsesTheIndex(t *testing.T) {
	plannedByTheEngine(t)
	s := openPooled(t)
	fill(t, s, 200_000)
	id := trail.DerivedTraceID(filledID(123_456)).String()
	plan, err := collect(context.Background(), s,
		func(r driver.Rows) (line string, err error) { err = r.Scan(&line); return line, err },
		fmt.Sprintf("EXPLAIN indexes = 1 SELECT * FROM %s.otel_traces WHERE TraceId = '%s'", s.o.Database, id))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(plan, "\n")
	if n := strings.Count(text, "Name: by_trace"); n < 4 {
		t.Errorf("the index on trace ids is used %d times, want once per branch:\n%s", n, text)
	}
	if got := spansOf(t, s, id); len(got) != 3 {
		t.Errorf("spans %+v", got)
	}
}

// On any server: a search by trace reads a few granules of a large trail.
func TestASearchByTraceUsesTheIndex(t *testing.T) {
	s := openPooled(t)
	fill(t, s, 200_000)
	f := s.searched(&trail.Query{Trace: trail.DerivedTraceID(filledID(123_456)).String()})
	plan, err := collect(context.Background(), s,
		func(r driver.Rows) (line string, err error) { err = r.Scan(&line); return line, err },
		fmt.Sprintf("EXPLAIN indexes = 1 SELECT id FROM %s.messages WHERE %s", s.o.Database, f.where()), f.args...)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(plan, "\n")
	if _, index, found := strings.Cut(text, "Name: by_trace"); !found || !strings.Contains(index, "Granules: 1/") {
		t.Errorf("the index on trace ids is not used:\n%s", text)
	}
}

// A search by time must not begin with all messages, nor a lookup with all deliveries: the built side is the last one.
func TestJoinsOfTheViewBeginAtTheSmallSide(t *testing.T) {
	plannedByTheEngine(t)
	s := openPooled(t)
	fill(t, s, 1_000_000)
	for _, c := range []struct{ name, where, probed, built string }{
		{"by time", fmt.Sprintf(
			"Timestamp >= fromUnixTimestamp64Milli(%d) AND Timestamp < fromUnixTimestamp64Milli(%d)", at/1000+700_000,
			at/1000+701_000), "messages", "deliveries"},
		{"by trace", "TraceId = '" + trail.DerivedTraceID(filledID(7)).String() + "'", "deliveries", "messages"},
	} {
		plan, err := collect(context.Background(), s,
			func(r driver.Rows) (line string, err error) { err = r.Scan(&line); return line, err },
			fmt.Sprintf("EXPLAIN SELECT * FROM %s.otel_traces WHERE %s", s.o.Database, c.where))
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Join(plan, "\n")
		_, join, _ := strings.Cut(text, "Join (JOIN")
		probed, built := strings.Index(join, "."+c.probed+")"), strings.Index(join, "."+c.built+")")
		if probed < 0 || built < probed {
			t.Errorf("%s: the join does not build from %s:\n%s", c.name, c.built, text)
		}
	}
}

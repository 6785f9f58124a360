//go:build integration

package clickhouse

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// skipIfExternal skips a query plan test on an external server, because older versions choose other plans.
func skipIfExternal(t *testing.T) {
	if os.Getenv(enginetest.AddressEnv) != "" {
		t.Skip("query plans are checked only for the embedded engine")
	}
}

func TestViewLookupUsesIndex(t *testing.T) {
	skipIfExternal(t)
	s := openPooled(t)
	fill(t, s, 200_000)
	id := trail.DerivedTraceID(filledID(123_456)).String()
	plan, err := collect(context.Background(), s.snapshot(),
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

// On every server version, a search by trace ID reads only a few granules.
func TestSearchByTraceUsesIndex(t *testing.T) {
	s := openPooled(t)
	fill(t, s, 200_000)
	where, err := s.searches().matchesQuery(t.Context(), &trail.Query{Trace: trail.DerivedTraceID(filledID(123_456)).String()})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := collect(context.Background(), s.snapshot(),
		func(r driver.Rows) (line string, err error) { err = r.Scan(&line); return line, err },
		fmt.Sprintf("EXPLAIN indexes = 1 SELECT id FROM %s.messages WHERE %s", s.o.Database, where.SQL))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(plan, "\n")
	if _, index, found := strings.Cut(text, "Name: by_trace"); !found || !strings.Contains(index, "Granules: 1/") {
		t.Errorf("the index on trace ids is not used:\n%s", text)
	}
}

// The join must build its hash table from the small side: deliveries for a search by time, and
// messages for a lookup by trace. The build side comes last in the plan.
func TestViewJoinOrder(t *testing.T) {
	testenv.Slow(t)
	skipIfExternal(t)
	s := openPooled(t)
	fill(t, s, 1_000_000)
	for _, c := range []struct{ name, where, probed, built string }{
		{"by time", fmt.Sprintf(
			"Timestamp >= fromUnixTimestamp64Milli(%d) AND Timestamp < fromUnixTimestamp64Milli(%d)", at/1000+700_000,
			at/1000+701_000), "messages", "deliveries"},
		{"by trace", "TraceId = '" + trail.DerivedTraceID(filledID(7)).String() + "'", "deliveries", "messages"},
	} {
		plan, err := collect(context.Background(), s.snapshot(),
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

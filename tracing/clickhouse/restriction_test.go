package clickhouse

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

func restricted(topics []string, groups ...string) trail.Scope {
	return trail.Scope{Names: func() *trail.Restriction { return &trail.Restriction{Topics: topics, Groups: groups} }}
}

func TestRestriction(t *testing.T) {
	s := openPooled(t)
	fill(t, s, 100_000)
	lines := func(scope trail.Scope, sql string) (string, error) {
		all, err := collect(t.Context(), s.Read(scope).snapshot(), func(r driver.Rows) (line string, err error) { err = r.Scan(&line); return line, err },
			strings.ReplaceAll(sql, "$db", s.o.Database))
		return strings.Join(all, "\n"), err
	}

	t.Run("names", func(t *testing.T) {
		many := []string{"topic-2"}
		names := 20_000 // more than ClickHouse's default limit on the size of a query
		if s.shards != nil {
			names = 5000 // also above that limit; 20,000 exceed the memory limit (see docs/trail.md)
		}
		for i := range names {
			many = append(many, fmt.Sprint("another-topic-", i))
		}
		for _, c := range []struct {
			topics []string
			want   string
		}{
			{nil, ""}, {[]string{"topic-1"}, "topic-1"}, {many, "topic-2"},
			{[]string{"') OR 1 OR topic IN ('", `\`, "{id:String}", "?", "$groups", "订单"}, ""},
		} {
			got, err := lines(restricted(c.topics), "SELECT DISTINCT toString(topic) FROM\n{messages:Table}")
			if got != c.want || err != nil {
				t.Errorf("%d topics: got %q and error %v, want %q", len(c.topics), got, err, c.want)
			}
		}
	})

	t.Run("other tables", func(t *testing.T) {
		for _, from := range []string{"$db.otel_traces", "system.one", "{messages:Table}, $db.ship_cuts"} {
			if _, err := lines(restricted([]string{"topic-1"}), "SELECT 'x' FROM "+from+" LIMIT 1"); err == nil ||
				!strings.Contains(err.Error(), "restricted") {
				t.Errorf("%s: got error %v", from, err)
			}
		}
	})

	t.Run("indexes", func(t *testing.T) {
		for index, where := range map[string]string{"by_id": "id = '" + filledID(1) + "'", "by_key": "has(keys, 'key-1')"} {
			plan, err := lines(restricted([]string{"topic-1"}), "EXPLAIN indexes = 1 SELECT id FROM {messages:Table} WHERE "+where)
			if !strings.Contains(plan, "Name: "+index) {
				t.Errorf("index %s is not used: %v\n%s", index, err, plan)
			}
		}
	})

	// The broker's steps have no topic, so a lookup must not reach them by the ID under which they are stored.
	t.Run("steps of a hidden transaction", func(t *testing.T) {
		write(t, s, "steps", func(out trail.Sink) {
			out.Step(&trail.StoredStep{RecordedMicros: at, Step: trail.Step{Name: trail.StepCheck, Group: "producers",
				Source: "broker", Status: "Unset", AtMicros: at, Broker: "broker-a", Place: 4096}})
		})
		for s, want := range map[*Reader]int{s: 1, s.Read(restricted([]string{"topic-1"})): 0} {
			if l, err := s.Lifecycle(t.Context(), placeID("broker-a", 4096)); err != nil || l.Answer == trail.Failed ||
				len(l.Steps) != want {
				t.Errorf("got %+v and error %v, want %d steps", l, err, want)
			}
		}
	})
}

package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Users often remember an order number but not the whole key.
func TestFindPartial(t *testing.T) { inEachStore(t, testFindPartial) }

func testFindPartial(t *testing.T, s *Reader) {
	write(t, s, "t", func(b trail.Sink) {
		add := func(i int, topic, origin, tag string, keys ...string) {
			m := testMessage(i)
			m.Topic, m.OriginTopic, m.Tag, m.Keys = topic, origin, tag, keys
			m.QueueOffset, m.AppendedMicros = int64(i), at+int64(i)*aSecond
			b.Message(&m)
		}
		add(1, "orders", "", "paid", "order-7000", "pay-1")
		add(2, "orders", "", "Refunded", "order-8842")
		add(3, "%RETRY%billing", "orders", "paid", "order-8843")
		add(4, "%DLQ%billing", "orders", "paid", "order-8843")
		add(5, "RMQ_SYS_TRACE_TOPIC", "", "", "trace-8842")
		h := testEvent(trail.KindRefusal, "orders", "", "c", "too large", 6, trail.DetailKeys, "x order-8841")
		b.Event(&h)
	})
	for text, want := range map[string]string{
		"8841":   "order-8841 refused orders 6 too large| |[order-8841 pay-8841]",
		"ER-884": "order-8841 refused orders 6 too large|order-8843 dead orders 4 | |[]",
		"8842":   "order-8842 sent orders 2 | |[order-8842 pay-8842]",
		"fund":   " |Refunded orders|[]",
		"88'42":  " |[]",
	} {
		found, err := s.Find(context.Background(), trail.FindQuery{Text: text, FromMicros: at, ToMicros: at +
			100*aSecond,
			Limit: 8})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, k := range found.Keys {
			got += fmt.Sprint(k.Key, " ", k.How, " ", k.Topic, " ", (k.AtMicros-at)/aSecond, " ", k.Text, "|")
		}
		got += " |"
		for _, x := range found.Tags {
			got += x.Tag + " " + x.Topic + "|"
		}
		slices.Sort(found.Guessed)
		got += fmt.Sprint(found.Guessed)
		if got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

package clickhouse

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// exporterLayout is the otel_traces schema of the OpenTelemetry Collector's ClickHouse exporter
// v0.161, without its aliases.
var exporterLayout = []string{
	"Timestamp DateTime64(9)", "TraceId String", "SpanId String", "ParentSpanId String", "TraceState String",
	"SpanName LowCardinality(String)",
	"SpanKind LowCardinality(String)", "ServiceName LowCardinality(String)",
	"ResourceAttributes Map(LowCardinality(String), String)", "ScopeName String",
	"ScopeVersion String", "SpanAttributes Map(LowCardinality(String), String)", "Duration UInt64",
	"StatusCode LowCardinality(String)", "StatusMessage String",
	"Events.Timestamp Array(DateTime64(9))", "Events.Name Array(LowCardinality(String))",
	"Events.Attributes Array(Map(LowCardinality(String), String))",
	"Links.TraceId Array(String)", "Links.SpanId Array(String)", "Links.TraceState Array(String)",
	"Links.Attributes Array(Map(LowCardinality(String), String))",
}

// writeLifecycles stores messages with and without a trace context, and covers two groups,
// redelivery, filtering, a retry and client reports.
func writeLifecycles(t testing.TB, s *Reader) {
	t.Helper()
	write(t, s, "story", func(b trail.Sink) {
		for i := range 8 { // orders, queue 0, offsets 0 to 7
			m := testMessage(i)
			m.QueueID, m.QueueOffset, m.Tag = 0, int64(i), []string{"paid", "sent"}[i%2]
			if i != 1 {
				m.TraceIn, m.ParentIn = "", ""
			}
			b.Message(&m)
		}
		retry := testMessage(0)
		retry.OriginTopic, retry.Topic, retry.QueueOffset, retry.ReconsumeTimes, retry.TraceIn, retry.ParentIn,
			retry.Position = "orders", "%RETRY%billing", 0, 1, "", "", 90_000
		retry.AppendedMicros += 1_000_000
		retry.ReceivedMicros, retry.AckedMicros = retry.AppendedMicros-10, retry.AppendedMicros+10
		b.Message(&retry)
		d := someDelivery
		d.QueueID, d.Subscription, d.Skipped, d.Filtered = 0, "*", nil, 0
		give := func(group string, from, to, again, micros int64) {
			d.Group, d.From, d.To, d.AgainTo, d.RequestedMicros, d.SentMicros, d.WaitedMicros = group, from, to, again,
				at+micros, at+micros+700, 200
			b.Delivery(&d)
		}
		give("billing", 0, 4, 0, 20_000)
		give("billing", 2, 6, 4, 30_000)
		d.Subscription, d.Filtered, d.Skipped = "paid", 4, []int64{1, 3, 5, 7}
		give("audit", 0, 8, 0, 40_000)
		d.Subscription, d.Filtered, d.Skipped, d.Topic = "*", 0, nil, "%RETRY%billing"
		give("billing", 0, 1, 0, 1_100_000)
		c := someSettlement
		c.QueueID, c.From, c.To, c.AtMicros = 0, 0, 6, at+50_000
		b.Settlement(&c)
		c.From, c.Group = -1, "audit" // unknown start
		b.Settlement(&c)
		p := someStep
		p.ID, p.AtMicros, p.Attempt = "ID000000", at+25_000, 1
		b.Step(&p)
		p.Attempt, p.AtMicros, p.Status, p.Error, p.Detail = 2, at+1_200_000, "Ok", "", "REQ2"
		b.Step(&p)
		p.DurationMicros, p.Detail = -1, "REQ3" // started but not finished
		b.Step(&p)
		p.ID, p.Name, p.Topic, p.Group, p.AtMicros, p.DurationMicros = "ID000001", "send", "orders", "shop", at, 3000
		b.Step(&p)
	})
}

// spanRow is a row of the otel_traces view.
type spanRow struct {
	ID, Parent, Name, Kind, Status string
	Duration                       uint64
	At                             time.Time
	Attributes                     map[string]string
}

func spansOf(t testing.TB, s *Reader, traceID string) []spanRow {
	t.Helper()
	all, err := collect(context.Background(), s.snapshot(), func(r driver.Rows) (p spanRow, err error) {
		err = r.Scan(&p.ID, &p.Parent, &p.Name, &p.Kind, &p.Status, &p.Duration, &p.At, &p.Attributes)
		return p, err
	}, fmt.Sprintf("SELECT SpanId, ParentSpanId, SpanName, SpanKind, StatusCode, Duration, Timestamp, SpanAttributes FROM %s.otel_traces WHERE TraceId = {id:String} ORDER BY Timestamp, SpanName, SpanId", s.o.Database), arg("id", traceID))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestViewMatchesExporterSchema(t *testing.T) {
	s := openPooled(t)
	ready(t, s)
	got, err := collect(context.Background(), s.snapshot(), func(r driver.Rows) (string, error) {
		var name, typ string
		err := r.Scan(&name, &typ)
		return name + " " + typ, err
	}, "SELECT name, type FROM system.columns WHERE database = {db:String} AND table = 'otel_traces' ORDER BY position",
		arg("db", s.o.Database))
	if err != nil || !reflect.DeepEqual(got, exporterLayout) {
		t.Errorf("%v\ngot  %q\nwant %q", err, got, exporterLayout)
	}
}

func TestSpanTree(t *testing.T) {
	s := openPooled(t)
	writeLifecycles(t, s)
	for _, c := range []struct {
		id, trace, root string
		names           []string
	}{
		{"ID000000", trail.DerivedTraceID("ID000000").String(),
			"", []string{"store orders", "deliver orders", "process orders", "deliver orders", "ack orders",
				"retry orders", "deliver %RETRY%billing", "process orders"}},
		{"ID000001", "4bf92f3577b34da6a3ce929d0e0e4736",
			"00f067aa0ba902b7", []string{"send orders", "store orders", "deliver orders", "ack orders"}},
		{"ID000002", trail.DerivedTraceID("ID000002").String(),
			"", []string{"store orders", "deliver orders", "deliver orders", "deliver orders", "ack orders"}},
		{"ID000007", trail.DerivedTraceID("ID000007").String(), "", []string{"store orders"}},
	} {
		t.Run(c.id, func(t *testing.T) {
			spans := spansOf(t, s, c.trace)
			var names []string
			ids := map[string]bool{}
			for _, p := range spans {
				names = append(names, p.Name)
				if ids[p.ID] {
					t.Errorf("two spans have the id %s: %+v", p.ID, spans)
				}
				ids[p.ID] = true
			}
			slices.Sort(names)
			slices.Sort(c.names)
			if !reflect.DeepEqual(names, c.names) {
				t.Errorf("spans %q, want %q", names, c.names)
			}
			for _, p := range spans {
				if p.Parent != c.root && !ids[p.Parent] {
					t.Errorf("%s has parent %q, which is not in the trace", p.Name, p.Parent)
				}
				if p.Parent == p.ID {
					t.Errorf("%s is its own parent", p.Name)
				}
			}
		})
	}
}

func TestSpanIDsMatchGo(t *testing.T) {
	s := openPooled(t)
	writeLifecycles(t, s)
	spans := spansOf(t, s, trail.DerivedTraceID("ID000000").String())
	find := func(name string, attribute, value string) *spanRow {
		for i := range spans {
			if spans[i].Name == name && (attribute == "" || spans[i].Attributes[attribute] == value) {
				return &spans[i]
			}
		}
		t.Fatalf("no %s with %s %s in %+v", name, attribute, value, spans)
		return nil
	}
	id := func(group string, attempt uint16, step string) string {
		return trail.DeriveSpanID("ID000000", group, attempt, step).String()
	}
	group := "messaging.consumer.group.name"
	for _, c := range []struct {
		span       *spanRow
		id, parent string
		kind       string
		micros     uint64
	}{
		{find("store orders", "", ""), id("", 1, "store"), "", "Server", 700},
		{find("deliver orders", group, "billing"), id("billing", 1, "deliver"), id("", 1, "store"), "Server", 500},
		{find("deliver orders", group, "audit"), id("audit", 1, "deliver"), id("", 1, "store"), "Server", 500},
		{find("ack orders", group, "billing"), id("billing", 1, "ack"), id("", 1, "store"), "Server", 0},
		{find("retry orders", "", ""), id("billing", 2, "store"), id("billing", 1, "deliver"), "Internal", 20},
		{find("deliver %RETRY%billing", "", ""), id("billing", 2, "deliver"), id("billing", 2, "store"), "Server", 500},
		{find("process orders", "rocketmq.detail", "REQ"), id("billing", 1, "process#REQ"), id("billing", 1, "deliver"),
			"Consumer", 15_000},
		{find("process orders", "rocketmq.detail", "REQ2"), id("billing", 2, "process#REQ2"),
			id("billing", 2, "deliver"), "Consumer", 15_000},
	} {
		if c.span.ID != c.id || c.span.Parent != c.parent || c.span.Kind != c.kind || c.span.Duration != c.micros*1000 {
			t.Errorf("%s: %+v, want %+v", c.span.Name, *c.span, c)
		}
	}
	if p := find("process orders", "rocketmq.detail", "REQ"); p.Status != "Error" ||
		p.Attributes["error.type"] != "TIME_OUT" {
		t.Errorf("failed processing: %+v", p)
	}
}

// The view has a deliver span exactly where package fate says that the client received the message.
func TestDeliverSpansAgreeWithFates(t *testing.T) {
	s := openPooled(t)
	var want []string
	write(t, s, "filters", func(b trail.Sink) {
		var messages []trail.Message
		for i, tag := range []string{"paid", "sent", "", "paid", "sent", ""} {
			m := testMessage(i)
			m.QueueID, m.QueueOffset, m.Tag = 0, int64(i), tag
			b.Message(&m)
			messages = append(messages, m.Message)
		}
		for _, subscription := range []string{"", "*", "paid", "paid || sent", "a > 1", "a = 'b'", "TRUE",
			message.ByClient, message.ByClient + "sent", message.JoinFilters("paid", "sent"),
			message.JoinFilters("paid", "*"), message.JoinFilters("a > 1", "paid")} {
			for _, skips := range []struct {
				count  uint32
				listed []int64
			}{{}, {1, []int64{3}}, {3, []int64{2}}, {6, []int64{0}}} {
				d := someDelivery
				d.QueueID, d.From, d.To, d.Group = 0, 0, 6, fmt.Sprint(subscription, skips)
				d.Subscription, d.Filtered, d.Skipped = subscription, skips.count, skips.listed
				b.Delivery(&d)
				for i := range messages {
					if fate.Passage(&d.Delivery, &messages[i]) == fate.Received {
						want = append(want, d.Group+messages[i].ID)
					}
				}
			}
		}
	})
	got, err := collect(t.Context(), s.snapshot(), func(r driver.Rows) (span string, err error) {
		err = r.Scan(&span)
		return span, err
	},
		fmt.Sprintf("SELECT concat(SpanAttributes['messaging.consumer.group.name'], SpanAttributes['messaging.message.id'])"+
			" FROM %s.otel_traces WHERE SpanName = 'deliver orders'", s.o.Database))
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v\ngot  %q\nwant %q", err, got, want)
	}
}

//go:build exhaustive

package handlers

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"
	resourcev1 "go.opentelemetry.io/proto/otlp/resource/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

const (
	batchSpans = 512
	failEvery  = 50 // attempts, of two spans each
)

var stack = "java.lang.IllegalStateException: no rate for CHF\n\tat billing.Rates.of(Rates.java:41)\n" +
	strings.Repeat("\tat org.apache.rocketmq.client.impl.consumer.ConsumeMessageConcurrentlyService$ConsumeRequest.run(Service.java:402)\n", 30)

// An exporter imitates the Java agent in one process. Each attempt has a process span and a database call, and each batch ends
// between the two. Half of the errors are on the call, and half in log records.
type exporter struct {
	url      string
	resource *resourcev1.Resource
	spans    []*tracev1.Span // reused, so that the test leaves the CPU to the node
	attempts int
	pid      int
}

func attributes(pairs ...any) (all []*common.KeyValue) {
	for i := 0; i < len(pairs); i += 2 {
		v := &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: fmt.Sprint(pairs[i+1])}}
		if n, ok := pairs[i+1].(int); ok {
			v.Value = &common.AnyValue_IntValue{IntValue: int64(n)}
		}
		all = append(all, &common.KeyValue{Key: pairs[i].(string), Value: v})
	}
	return all
}

func newExporter(url string, pid int) *exporter {
	e := &exporter{url: url, pid: pid, resource: &resourcev1.Resource{Attributes: attributes("service.name", "invoicing",
		"service.version", "5.3.1", "service.instance.id", rand.Text(), "host.name", "app-1", "process.pid", pid,
		"process.command_args", strings.Repeat("-Dsome.option=value ", 50))}}
	for i := range batchSpans / 2 {
		thread := fmt.Sprint("ConsumeMessageThread_invoicing_", i%20)
		e.spans = append(e.spans,
			&tracev1.Span{Name: topic + " process", Kind: tracev1.Span_SPAN_KIND_CONSUMER, Flags: 257, Status: &tracev1.Status{},
				Attributes: attributes("messaging.destination.name", topic, "messaging.operation", "process", "messaging.message.body.size", 200,
					"messaging.system", "rocketmq", "thread.id", 40+i%20, "thread.name", thread, "messaging.message.id", "")},
			&tracev1.Span{Name: "INSERT shop.invoices", Kind: tracev1.Span_SPAN_KIND_CLIENT, Flags: 257, Status: &tracev1.Status{},
				Attributes: attributes("db.connection_string", "mysql://db:3306", "db.name", "shop", "db.operation", "INSERT",
					"db.sql.table", "invoices", "db.statement", "INSERT INTO invoices (id, customer, amount, currency) VALUES (?, ?, ?, ?)",
					"db.system", "mysql", "server.address", "db", "server.port", 3306, "thread.id", 40+i%20, "thread.name", thread)})
	}
	e.spans[batchSpans-1].TraceId, e.spans[batchSpans-1].ParentSpanId = randomID(16), randomID(8)
	return e
}

func randomID(size int) []byte {
	id := make([]byte, size)
	_, _ = rand.Read(id)
	return id
}

// next returns the next batch of spans, and the log records that belong to it.
func (e *exporter) next() (*tracev1.TracesData, *logsv1.LogsData) {
	var records []*logsv1.LogRecord
	now, last := uint64(time.Now().UnixNano()), e.spans[batchSpans-1]
	for i := 0; i < batchSpans; i += 2 {
		e.attempts++
		handler, call, at := e.spans[i], e.spans[i+1], now-uint64(batchSpans-i)*100_000
		handler.TraceId, handler.SpanId, handler.StartTimeUnixNano, handler.EndTimeUnixNano = last.TraceId, last.ParentSpanId, at-3e6-at%1e6, at
		handler.Attributes[len(handler.Attributes)-1] = attributes("messaging.message.id", fmt.Sprintf("7F000001%04X900DAD7D%012X", e.pid, e.attempts))[0]
		ids := randomID(32)
		call.TraceId, call.SpanId, call.ParentSpanId, call.StartTimeUnixNano, call.EndTimeUnixNano = ids[:16], ids[16:24], ids[24:], at, at+2e6+at%1e6
		call.Events, call.Status.Code, last = nil, tracev1.Status_STATUS_CODE_UNSET, call
		if e.attempts%failEvery != 0 {
			continue
		}
		exception := attributes("exception.type", "java.lang.IllegalStateException", "exception.message", fmt.Sprint("no rate for order ", e.attempts),
			"exception.stacktrace", stack)
		if e.attempts/failEvery%2 == 0 {
			call.Events = []*tracev1.Span_Event{{Name: "exception", TimeUnixNano: at, Attributes: exception}}
			call.Status.Code = tracev1.Status_STATUS_CODE_ERROR
		} else {
			records = append(records, &logsv1.LogRecord{TimeUnixNano: at, SeverityNumber: logsv1.SeverityNumber_SEVERITY_NUMBER_ERROR,
				TraceId: handler.TraceId, SpanId: handler.SpanId, Attributes: exception, Body: attributes("", "cannot invoice")[0].Value})
		}
	}
	return &tracev1.TracesData{ResourceSpans: []*tracev1.ResourceSpans{{Resource: e.resource, ScopeSpans: []*tracev1.ScopeSpans{{Spans: e.spans}}}}},
		&logsv1.LogsData{ResourceLogs: []*logsv1.ResourceLogs{{Resource: e.resource, ScopeLogs: []*logsv1.ScopeLogs{{LogRecords: records}}}}}
}

// post reports whether the node accepted a request. A rejection must be one after which OTLP clients retry.
func (e *exporter) post(t testing.TB, path string, m proto.Message) bool {
	body, _ := proto.Marshal(m)
	r, err := http.Post(e.url+path, "application/x-protobuf", bytes.NewReader(body))
	if err != nil {
		t.Error(err)
		return false
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK && r.StatusCode != http.StatusTooManyRequests && r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("POST %s: %s: %q", path, r.Status, text)
	}
	return r.StatusCode == http.StatusOK
}

// spanLoad counts the spans of several exporters.
type spanLoad struct{ offered, accepted atomic.Int64 }

// run offers spans at a rate until ctx is done. It does not slow down after a rejection, and catches up after a delay.
func (l *spanLoad) run(ctx context.Context, t testing.TB, url string, perSecond int) {
	const processes = 8
	interval := time.Second * batchSpans * processes / time.Duration(perSecond)
	var all sync.WaitGroup
	defer all.Wait()
	for i := range processes {
		all.Go(func() {
			e := newExporter(url, 2000+i)
			for due := time.Now().Add(interval * time.Duration(i) / processes); ctx.Err() == nil && !t.Failed(); due = due.Add(interval) {
				time.Sleep(time.Until(due))
				spans, logs := e.next()
				e.post(t, "/v1/logs", logs)
				if l.offered.Add(batchSpans); e.post(t, "/v1/traces", spans) {
					l.accepted.Add(batchSpans)
				}
			}
		})
	}
}

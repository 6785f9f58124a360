package receiver

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	coltrace "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestMain(m *testing.M) { enginetest.Main(m) }

// A replica counts the rows that it is given, unless it is down.
type replica struct {
	down atomic.Bool
	rows atomic.Int64
}

func (r *replica) WriteAttempts(_ context.Context, _ string, b *clickhouse.AttemptBlock) error {
	if r.down.Load() {
		return errors.New("down")
	}
	r.rows.Add(int64(b.Rows()))
	return nil
}

// newReceiver returns a receiver whose senders are named by the header User, and may not consume the topic secret.
func newReceiver(memory int, replicas ...Writer) *Receiver {
	return New(Options{Replicas: replicas, MemoryBytes: memory, Metrics: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
		Identify: func(r *http.Request) (Sender, error) {
			return Sender{Name: r.Header.Get("User"), MayConsume: func(topic, _ string) ([]string, bool) { return nil, topic != "secret" }}, nil
		}})
}

func serve(t *testing.T, c *Receiver) (addr string) {
	s := httptest.NewUnstartedServer(c)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func post(c *Receiver, path string, body []byte, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, path, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	c.ServeHTTP(w, r)
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// storeWith returns a trail that has some messages.
func storeWith(t *testing.T, topic string, ids ...string) *clickhouse.Store {
	c := enginetest.Pooled(t, clickhouse.MigrationsTable)
	o := clickhouse.Options{Addr: c.Addr[0], Database: c.Auth.Database, User: c.Auth.Username, Password: c.Auth.Password}
	if c.DialContext != nil {
		o.Dial = func(ctx context.Context) (net.Conn, error) { return c.DialContext(ctx, "") }
	}
	store, err := clickhouse.Open(t.Context(), o)
	must(t, err)
	t.Cleanup(func() { store.Close() })
	addMessages(t, store, topic, ids...)
	return store
}

func addMessages(t *testing.T, store *clickhouse.Store, topic string, ids ...string) {
	block := store.NewBlock()
	for i, id := range ids {
		now := time.Now().UnixMicro()
		block.Message(&trail.StoredMessage{Message: trail.Message{ID: id, Topic: topic, Position: now + int64(i), QueueOffset: int64(i), AppendedMicros: now}})
	}
	must(t, store.Write(t.Context(), topic, block))
}

// The parts of one attempt reach two nodes in the worst order, twice, and through three protocols.
func TestPartsMeetInTheTrail(t *testing.T) {
	store, ctx := storeWith(t, "ns%orders", "M"), t.Context()
	nodes := []*Receiver{newReceiver(1<<20, store), newReceiver(1<<20, store)}

	recorded := tracetest.NewSpanRecorder()
	tracer := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorded)).Tracer("")
	inHandler, handler := tracer.Start(ctx, "orders process", trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
		attribute.String("messaging.message.id", "M"), attribute.String("messaging.destination.name", "orders"),
		attribute.String("thread.name", "ConsumeMessageThread_ns%my_billing_12")))
	inStep, step := tracer.Start(inHandler, "save")
	inCall, call := tracer.Start(inStep, "INSERT invoices", trace.WithSpanKind(trace.SpanKindClient))
	_, downstream := tracer.Start(inCall, "another service", trace.WithSpanKind(trace.SpanKindServer))
	call.SetStatus(codes.Error, "duplicate key")
	downstream.SetStatus(codes.Error, "not the handler's")
	for _, s := range []trace.Span{downstream, call, step, handler} {
		s.End()
	}
	logged := func(span trace.Span, severity int, text string) []byte {
		return fmt.Appendf(nil, `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"traceId":"%s","spanId":"%s","severityNumber":%d,"body":{"stringValue":%q}}]}]}]}`,
			span.SpanContext().TraceID(), strings.ToUpper(span.SpanContext().SpanID().String()), severity, text)
	}
	overHTTP, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpoint(serve(t, nodes[0])), otlptracehttp.WithInsecure(),
		otlptracehttp.WithCompression(otlptracehttp.GzipCompression))
	must(t, err)
	overGRPC, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpoint(serve(t, nodes[1])), otlptracegrpc.WithInsecure(),
		otlptracegrpc.WithCompressor("gzip"))
	must(t, err)
	defer overGRPC.Shutdown(context.Background())
	for range 2 {
		post(nodes[1], "/v1/logs", logged(step, 17, "cannot save"))
		post(nodes[1], "/v1/logs", logged(step, 9, "only information"))
		post(nodes[1], "/v1/logs", logged(downstream, 17, "of the other service"))
		post(nodes[1], "/v1/logs", logged(step, 17, "forged"), "User", "another")
		must(t, overHTTP.ExportSpans(ctx, recorded.Ended()[:3]))
		must(t, overGRPC.ExportSpans(ctx, recorded.Ended()[3:]))
	}
	for range 3 {
		for _, n := range nodes {
			n.o.Find = store.AttemptsWith
			must(t, n.adopt(ctx, time.Now(), false))
			n.seal()
			n.write(ctx, n.queues[0], store)
		}
	}

	found, err := store.Read(trail.Everything).Attempts(ctx, []string{"M"})
	must(t, err)
	var got []string
	for _, a := range found["M"] {
		got = append(got, a.Group(), a.Call, a.TraceID)
		for _, e := range a.Errors {
			got = append(got, e.Source+" "+e.Message)
		}
	}
	want := []string{"ns%my_billing", "INSERT invoices", handler.SpanContext().TraceID().String(), "call duplicate key", "text cannot save"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	must(t, nodes[1].adopt(ctx, time.Now().Add(orphanLife+time.Second), true))
	if n := testutil.ToFloat64(nodes[1].counts.dropped.WithLabelValues(droppedUnmatched)); n != 4 || nodes[1].orphans.bytes != 0 {
		t.Errorf("%v errors without an attempt, and %d bytes remain", n, nodes[1].orphans.bytes)
	}
}

// spans returns a request with n handlers' spans, each with an error of its own unless failure is empty.
func spans(topic, failure string, n int) []byte {
	var all []string
	for i := range n {
		status := ""
		if failure != "" {
			status = fmt.Sprintf(`,"status":{"code":2,"message":"%s %c"}`, failure, 0x4e00+i)
		}
		all = append(all, fmt.Sprintf(`{"spanId":"%016x","kind":5,"attributes":[{"key":"messaging.message.id","value":{"stringValue":"M"}},`+
			`{"key":"messaging.destination.name","value":{"stringValue":%q}}]%s}`, i+1, topic, status))
	}
	return []byte(`{"resourceSpans":[{"scopeSpans":[{"spans":[` + strings.Join(all, ",") + `]}]}]}`)
}

func TestBadRequests(t *testing.T) {
	var bomb bytes.Buffer
	z := gzip.NewWriter(&bomb)
	z.Write(make([]byte, maxRequestBytes+1))
	z.Close()
	wrap := func(field protowire.Number, b []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), b)
	}
	protobuf := []string{"Content-Type", "Application/X-Protobuf; charset=utf-8"}
	for name, c := range map[string]struct {
		path    string
		body    []byte
		headers []string
		status  int
		has     string
	}{
		"empty":         {"/v1/traces", nil, protobuf, 200, ""},
		"metrics":       {"/v1/metrics", []byte("anything"), protobuf, 200, ""},
		"path":          {"/traces", nil, nil, 404, "/v1/traces"},
		"type":          {"/v1/traces", nil, []string{"Content-Type", "text/plain"}, 415, "text/plain"},
		"compression":   {"/v1/traces", nil, []string{"Content-Encoding", "br"}, 415, "br"},
		"JSON":          {"/v1/logs", []byte("{"), nil, 400, ""},
		"Protobuf":      {"/v1/traces", []byte("\x0a\xff"), protobuf, 400, ""},
		"large":         {"/v1/traces", make([]byte, maxRequestBytes+1), protobuf, 413, fmt.Sprint(maxRequestBytes)},
		"bomb":          {"/v1/traces", bomb.Bytes(), []string{"Content-Encoding", "GZIP"}, 413, fmt.Sprint(maxRequestBytes)},
		"empty spans":   {"/v1/traces", wrap(1, wrap(2, bytes.Repeat(wrap(2, nil), maxRecords+1))), protobuf, 413, fmt.Sprint(maxRecords)},
		"no resources":  {"/v1/traces", bytes.Repeat(wrap(1, nil), 1e6), protobuf, 413, fmt.Sprint(maxRecords)},
		"empty events":  {"/v1/traces", wrap(1, wrap(2, wrap(2, bytes.Repeat(wrap(11, nil), 1e6)))), protobuf, 413, fmt.Sprint(maxRecordElements)},
		"empty objects": {"/v1/traces", []byte(`{"resourceSpans":[{}` + strings.Repeat(",{}", 1e6) + "]}"), nil, 413, fmt.Sprint(maxJSONValues)},
		"another topic": {"/v1/traces", spans("secret", "", 2), nil, 200, `"rejectedSpans":"2"`},
	} {
		r := newReceiver(1<<20, &replica{})
		w := post(r, c.path, c.body, c.headers...)
		if w.Code != c.status || !strings.Contains(strings.ReplaceAll(w.Body.String(), `": `, `":`), c.has) || r.block.Rows() > 0 || r.waiting.Load() != 0 {
			t.Errorf("%s: %d %q, %d rows", name, w.Code, w.Body, r.block.Rows())
		}
	}
}

func TestDistinctErrorsAreLimited(t *testing.T) {
	r := newReceiver(64<<20, &replica{})
	post(r, "/v1/traces", spans("orders", "one", maxDistinctErrors/2))
	w := post(r, "/v1/traces", spans("orders", "two", maxDistinctErrors/2+3))
	if n := testutil.ToFloat64(r.counts.dropped.WithLabelValues(droppedErrors)); n != 3 || w.Code != 200 || r.block.Rows() != maxDistinctErrors+3 {
		t.Errorf("%v dropped, status %d, %d rows", n, w.Code, r.block.Rows())
	}
}

func TestOverloadAsksForARetry(t *testing.T) {
	r := newReceiver(1<<20, &replica{})
	r.records.ReserveN(time.Now(), r.records.Burst())
	r.records.ReserveN(time.Now(), r.records.Burst())
	if w := post(r, "/v1/traces", spans("orders", "", 1)); w.Code != 429 || w.Header().Get("Retry-After") == "" {
		t.Errorf("over HTTP: %d %v", w.Code, w.Header())
	}
	r.records.SetLimit(0)
	conn, err := grpc.NewClient(serve(t, r), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	_, err = coltrace.NewTraceServiceClient(conn).Export(t.Context(), &coltrace.ExportTraceServiceRequest{})
	s := status.Convert(err)
	if s.Code() != grpccodes.Unavailable || len(s.Details()) != 1 || s.Details()[0].(*errdetails.RetryInfo).RetryDelay.AsDuration() != retryAfter {
		t.Errorf("over gRPC: %v %v", err, s.Details())
	}
}

// One replica that is down loses its oldest rows. If both are, senders must wait, and nothing is lost.
func TestReplicasThatAreDown(t *testing.T) {
	replicas := []*replica{{}, {}}
	r := newReceiver(64<<10, replicas[0], replicas[1])
	send := func() bool {
		code := post(r, "/v1/traces", spans("orders", "", 50)).Code
		r.seal()
		for i, q := range r.queues {
			r.write(t.Context(), q, replicas[i])
		}
		return code == 200
	}
	replicas[1].down.Store(true)
	accepted := int64(0)
	for range 20 {
		if accepted += 50; !send() {
			t.Fatal("rejected although a replica is up")
		}
	}
	replicas[0].down.Store(true)
	for ; send(); accepted += 50 {
		if accepted > 10_000 {
			t.Fatal("the buffer has no limit")
		}
	}
	replicas[0].down.Store(false)
	replicas[1].down.Store(false)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	r.Run(ctx, time.Minute)
	testenv.Eventually(t, "the first replica to have every row", func() bool { return replicas[0].rows.Load() == accepted })
	if lost := int64(testutil.ToFloat64(r.counts.dropped.WithLabelValues(droppedReplica))); lost == 0 || replicas[1].rows.Load()+lost != accepted {
		t.Errorf("the second has %d of %d rows, and %d were counted as lost", replicas[1].rows.Load(), accepted, lost)
	}
}

func FuzzRequest(f *testing.F) {
	raw, _ := fromJSON(traces, spans("orders", "failure", 2))
	f.Add(raw, javaStack)
	r := newReceiver(1<<20, &replica{})
	f.Fuzz(func(t *testing.T, raw []byte, stack string) {
		for _, kind := range []signal{traces, logs} {
			if b := newBatch(r, Sender{}); b.decode(kind, raw, false) == nil {
				b.fold()
			}
		}
		if repaired := repairJSON([]byte(stack)); !utf8.Valid(repaired) {
			t.Errorf("%q", repaired)
		}
		if e, _ := (&rawError{stack: stack, message: stack}).finish(); len(e.Stack) > 4*maxStoredStack || strings.ContainsAny(e.Place, "\n\x1b") {
			t.Errorf("%+v", e)
		}
	})
}

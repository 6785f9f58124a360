package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	v1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/alerts/source"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/receiver"
)

// TestMain runs the trail's engine instead when this process was started as its child.
func TestMain(m *testing.M) { enginetest.Main(m) }

// otlpServer is an OTLP/HTTP receiver that keeps the spans it gets.
type otlpServer struct {
	mu    sync.Mutex
	spans []*v1.Span
	token map[string]bool // values of x-token that were seen
}

func (o *otlpServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b, err := io.ReadAll(r.Body)
	var in collector.ExportTraceServiceRequest
	if err == nil {
		err = proto.Unmarshal(b, &in)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.token[r.Header.Get("X-Token")] = true
	for _, rs := range in.ResourceSpans {
		for _, ss := range rs.ScopeSpans {
			o.spans = append(o.spans, ss.Spans...)
		}
	}
	b, _ = proto.Marshal(&collector.ExportTraceServiceResponse{})
	w.Header().Set("Content-Type", "application/x-protobuf")
	_, _ = w.Write(b)
}

func (o *otlpServer) find(name string) *v1.Span {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range o.spans {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// await waits for a span.
func (o *otlpServer) await(t *testing.T, name string) *v1.Span {
	t.Helper()
	for end := time.Now().Add(enginetest.Timeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if s := o.find(name); s != nil {
			return s
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var names []string
	for _, s := range o.spans {
		names = append(names, s.Name)
	}
	t.Fatalf("no span %q among %q", name, names)
	return nil
}

// startNode starts a node with the broker and console roles in this process. By default its ClickHouse address is
// unreachable, so that no engine is needed.
func startNode(t *testing.T, change func(*config.Config)) (n *node, stop func()) {
	t.Helper()
	c := config.Default()
	c.GRPC.Listen = ""
	c.Dir, c.Roles, c.Trail.Engine = t.TempDir(), []string{config.RoleBroker, config.RoleConsole},
		"clickhouse://127.0.0.1:1/trail"
	c.Remoting.Listen, c.Console.Listen = "127.0.0.1:0", testenv.FreeAddr(t)
	if change != nil {
		change(&c)
	}
	if err := c.Check(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n = newNode(c, slog.New(slog.DiscardHandler))
	n.flushTimeout = shutdownTimeout
	if c.Trail.OTLP.Endpoint != "" {
		// Message spans are exported as rows are derived, and deriving pauses while a write is being retried. Never
		// start a write, so that the test does not depend on sending its messages before the first one.
		n.linger = time.Hour
	}
	n.divideMemory()
	err := n.start(ctx)
	var once sync.Once
	stop = func() {
		once.Do(func() {
			cancel()
			stopping, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
			defer cancel()
			for _, f := range slices.Backward(n.stops) {
				if err := f(stopping); err != nil {
					t.Error(err)
				}
			}
		})
	}
	t.Cleanup(stop)
	if err != nil {
		t.Fatal(err)
	}
	return n, stop
}

// exchange sends a message and pulls it as the group "billing".
func exchange(t *testing.T, n *node, id, traceparent string) {
	t.Helper()
	client, done := service.NewClient(netip.MustParseAddrPort("10.0.0.2:2"), "remoting"), make(chan int, 1)
	properties := message.AppendProperty(nil, message.PropUniqKey, id)
	if traceparent != "" {
		properties = message.AppendProperty(properties, "traceparent", traceparent)
	}
	p := n.groups.Meta().Svc.Batch(client)
	p.Add(&service.SendHeader{
		ProducerGroup: []byte("pg"), Topic: []byte("orders"), DefaultTopic: []byte("TBW102"), DefaultTopicQueueNums: 1,
		QueueID: 0, Properties: properties,
	}, []byte("body"), service.Token{})
	p.Submit(func(p *service.Batch) { done <- p.Results[0].Code; p.Release() })
	if code := <-done; code != 0 {
		t.Fatal(code)
	}
	n.groups.Meta().Svc.Pull(&service.PullRequest{Client: client, Group: "billing", Topic: "orders", MaxMessages: 1},
		func(r *service.PullResult) { done <- r.Messages; r.Release() })
	if got := <-done; got != 1 {
		t.Fatalf("%d messages", got)
	}
	n.groups.Meta().Journal.Flush()
}

func get(t *testing.T, n *node, path string) *http.Response {
	t.Helper()
	r, err := http.Get("http://" + n.conf.Console.Listen + path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Body.Close() })
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", path, r.Status)
	}
	return r
}

// scrape reads /metrics as Prometheus does.
func scrape(t *testing.T, n *node) map[string]*dto.MetricFamily {
	t.Helper()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(get(t, n, "/metrics").Body)
	if err != nil {
		t.Fatal(err)
	}
	if f := families["promhttp_metric_handler_errors_total"]; f != nil {
		for _, m := range f.Metric {
			if m.Counter.GetValue() != 0 {
				t.Errorf("gathering failed: %v", m)
			}
		}
	}
	return families
}

func TestMessageAndProcessSpansAreExported(t *testing.T) {
	messages, process := &otlpServer{token: map[string]bool{}}, &otlpServer{token: map[string]bool{}}
	m, p := httptest.NewServer(messages), httptest.NewServer(process)
	defer m.Close()
	defer p.Close()
	n, stop := startNode(t, func(c *config.Config) {
		c.Trail.OTLP.Endpoint, c.Trail.OTLP.Sample, c.Trail.OTLP.Headers = m.URL, 0,
			map[string]string{"x-token": "trail"}
		c.Telemetry.Endpoint, c.Telemetry.Headers = p.URL, map[string]string{"x-token": "process"}
	})
	exchange(t, n, "ID-1", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01") // exported, because its producer sampled it
	store, deliver := messages.await(t, "store orders"), messages.await(t, "deliver orders")
	if hex.EncodeToString(store.TraceId) != "4bf92f3577b34da6a3ce929d0e0e4736" ||
		hex.EncodeToString(store.ParentSpanId) != "00f067aa0ba902b7" ||
		hex.EncodeToString(deliver.ParentSpanId) != hex.EncodeToString(store.SpanId) {
		t.Errorf("store %v\ndeliver %v", store, deliver)
	}
	get(t, n, "/api/v1/topics/orders")
	process.await(t, "contrail recover")
	process.await(t, "GET /api/v1/topics/:topic")
	exported := func(f map[string]*dto.MetricFamily) float64 {
		return counted(f, "contrail_otlp_spans_total", "sink", "process", "outcome", "exported")
	}
	families := scrape(t, n)
	// Spans are counted once the receiver has responded.
	for end := time.Now().Add(enginetest.Timeout); exported(families) < 2 &&
		time.Now().Before(end); families = scrape(t, n) {
		time.Sleep(20 * time.Millisecond)
	}
	for sink, want := range map[string]float64{"trail": 2, "process": 2} {
		if got := counted(families, "contrail_otlp_spans_total", "sink", sink, "outcome", "exported"); got < want {
			t.Errorf("sink %[2]s exported %[1]v spans, want at least %[3]v", got, sink, want)
		}
		if got := counted(families, "contrail_otlp_spans_total", "sink", sink, "outcome", "dropped", "node_id",
			"node-1"); got != 0 {
			t.Errorf("sink %[2]s dropped %[1]v spans, want 0", got, sink)
		}
	}
	stop()
	if !messages.token["trail"] || !process.token["process"] || len(messages.token)+len(process.token) != 2 {
		t.Errorf("headers %v %v", messages.token, process.token)
	}
	for _, s := range process.spans {
		if strings.Contains(s.Name, "orders") {
			t.Errorf("message span %q was exported as a process span", s.Name)
		}
	}
}

// A block that still cannot be written at shutdown is exported as a failed span.
func TestAbandonedBlockSpan(t *testing.T) {
	process := &otlpServer{token: map[string]bool{}}
	p := httptest.NewServer(process)
	defer p.Close()
	n, stop := startNode(t, func(c *config.Config) { c.Telemetry.Endpoint = p.URL })
	exchange(t, n, "ID-1", "")
	for end := time.Now().Add(enginetest.Timeout); n.trail.Store().Status().LastError == "" && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	stop()
	if s := process.find("contrail ship"); s == nil || s.Status.GetCode() != v1.Status_STATUS_CODE_ERROR {
		t.Errorf("got span %v, want one with an error status", s)
	}
}

// With the embedded engine, the engine's startup and each block written to it are exported as spans.
func TestEngineAndBlockSpans(t *testing.T) {
	process := &otlpServer{token: map[string]bool{}}
	p := httptest.NewServer(process)
	defer p.Close()
	n, stop := startNode(t, func(c *config.Config) {
		c.Trail.Engine, c.Telemetry.Endpoint = config.TrailEmbedded, p.URL
	})
	process.await(t, "contrail engine")
	exchange(t, n, "ID-1", "")
	go func() { _ = n.trail.Flush(t.Context()) }() // otherwise the rows are held until a query needs them
	process.await(t, "contrail ship")
	stop()
	// Minimum durations, in nanoseconds.
	for name, least := range map[string]uint64{"contrail engine": 10_000_000, "contrail ship": 100_000} {
		s := process.find(name)
		if s.Status.GetCode() == v1.Status_STATUS_CODE_ERROR || s.EndTimeUnixNano-s.StartTimeUnixNano < least {
			t.Errorf("%v", s)
		}
	}
}

// counted returns the sum of a counter's series that have the given labels, or -1 if no series has them.
func counted(families map[string]*dto.MetricFamily, name string, labels ...string) float64 {
	sum, found := 0.0, false
	for _, m := range families[name].GetMetric() {
		has := map[string]string{}
		for _, l := range m.Label {
			has[l.GetName()] = l.GetValue()
		}
		match := true
		for i := 0; i+1 < len(labels); i += 2 {
			match = match && has[labels[i]] == labels[i+1]
		}
		if match {
			sum, found = sum+m.Counter.GetValue(), true
		}
	}
	if !found {
		return -1
	}
	return sum
}

// Receivers that accept a request and never respond must not block messages or shutdown.
func TestHungReceiverBlocksNothing(t *testing.T) {
	release := make(chan struct{})
	var requests [2]atomic.Int64
	hang := func(count *atomic.Int64) string {
		s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			count.Add(1)
			<-release
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	defer close(release)
	n, stop := startNode(t, func(c *config.Config) {
		c.Trail.OTLP.Endpoint, c.Trail.OTLP.Sample, c.Telemetry.Endpoint = hang(&requests[0]), 1, hang(&requests[1])
	})
	exchange(t, n, "ID-1", "")
	deadline := time.Now().Add(time.Minute)
	for requests[0].Load() == 0 || requests[1].Load() == 0 {
		if time.Now().After(deadline) {
			t.Fatalf("receivers got %d and %d requests, want at least 1 each", requests[0].Load(), requests[1].Load())
		}
		time.Sleep(10 * time.Millisecond)
	}
	exchange(t, n, "ID-2", "")
	// This step runs last, and fails the test if the receivers have used up the time for the shutdown.
	n.stops = slices.Insert(n.stops, 0, context.Context.Err)
	stop()
}

func TestNoExportWithoutEndpoint(t *testing.T) {
	all := &otlpServer{token: map[string]bool{}}
	s := httptest.NewServer(all)
	defer s.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", s.URL)
	n, stop := startNode(t, nil)
	exchange(t, n, "ID-1", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	get(t, n, "/api/v1/topics/orders")
	if families := scrape(t, n); counted(families, "contrail_otlp_spans_total") != -1 ||
		families["http_server_request_duration_seconds"] == nil {
		t.Errorf("%v", families["contrail_otlp_spans_total"])
	}
	stop()
	if len(all.spans) != 0 {
		t.Errorf("%d spans were sent", len(all.spans))
	}
}

// documented returns the labels of each metric in the tables of docs/metrics.md, whose rows have the form `name` |
// labels | meaning. A row can list several names.
func documented(t *testing.T) map[string][]string {
	t.Helper()
	b, err := os.ReadFile("../../../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string][]string{}
	for line := range strings.SplitSeq(string(b), "\n") {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.Contains(cells[1], "`") {
			continue
		}
		labels := strings.FieldsFunc(cells[2], func(r rune) bool { return r == ',' || r == ' ' })
		slices.Sort(labels)
		if strings.TrimSpace(cells[3]) == "" {
			t.Errorf("row has no description: %s", line)
		}
		for i, name := range strings.Split(cells[1], "`") {
			if i%2 == 1 {
				if out[name] != nil {
					t.Errorf("%s is documented twice", name)
				}
				out[name] = append([]string{}, labels...)
			}
		}
	}
	return out
}

// docs/metrics.md must list exactly the metrics in the testdata lists, which other packages check against their
// registries, and those of alert rules and diagnosis. A running node must not serve any metric or label that is missing from the page.
func TestEveryMetricIsDocumented(t *testing.T) {
	docs, listed := documented(t), map[string]bool{}
	for _, file := range []string{"../../../../broker/observe/metrics/testdata/metrics.txt",
		"../../../../tracing/telemetry/testdata/metrics.txt", "../../../../broker/protocol/grpcapi/testdata/metrics.txt"} {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(b)) {
			words := strings.Fields(line) // name, kind, labels
			listed[words[0]] = true
			want := []string{}
			if len(words) == 3 {
				want = strings.Split(words[2], ",")
			}
			if got, ok := docs[words[0]]; !ok || !sameLabels(got, want) {
				t.Errorf("docs/metrics.md: %s has labels %v, want %v (documented: %v)", words[0], got, want, ok)
			}
		}
	}
	ruleRegistry, diagnosing := prometheus.NewRegistry(), &node{}
	ruleRegistry.MustRegister(source.Metrics(func() *engine.View {
		return &engine.View{Rules: []engine.RuleState{{Setting: engine.Setting{Rule: "user-r", User: &policy.Rule{}}}}}
	}, diagnosing.metricLabels()))
	diagnosing.diagnosis.Report.Store(&findings.Report{Groups: map[string]findings.Summary{"billing": {}},
		Unused: map[string]findings.UnusedGroup{"archive": {}}})
	ruleRegistry.MustRegister(diagnosing.diagnosis.Metrics(diagnosing.metricLabels(), 0))
	receiver.New(receiver.Options{Metrics: ruleRegistry})
	families, err := ruleRegistry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		listed[f.GetName()] = true
		want := []string{"rule", "severity"}
		if strings.HasPrefix(f.GetName(), "contrail_group_") {
			want = []string{"consumer_group"}
		} else if strings.HasPrefix(f.GetName(), "contrail_otlp_") {
			want = []string{}
			for _, label := range f.Metric[0].Label {
				want = append(want, label.GetName())
			}
		}
		if got := docs[f.GetName()]; !sameLabels(got, want) {
			t.Errorf("docs/metrics.md: %s has labels %v, want %v", f.GetName(), got, want)
		}
	}
	for name := range docs {
		if !listed[name] {
			t.Errorf("docs/metrics.md: %s is not served", name)
		}
	}
	n, _ := startNode(t, func(c *config.Config) { c.GRPC.Listen = testenv.FreeAddr(t) })
	exchange(t, n, "ID-1", "")
	get(t, n, "/api/v1/topics/orders")
	callGRPC(t, n)
	seen := 0
	for name, f := range scrape(t, n) {
		if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") ||
			strings.HasPrefix(name, "promhttp_") {
			continue // client library metrics, which the page documents by prefix
		}
		seen++
		delete(listed, name)
		got, ok := docs[name]
		if !ok {
			t.Errorf("%s is not documented", name)
		}
		for _, m := range f.Metric {
			for _, l := range m.Label {
				if !slices.Contains([]string{"cluster", "node_type", "node_id"}, l.GetName()) &&
					!slices.Contains(got, l.GetName()) && !slices.Contains(got, l.GetName()+"?") {
					t.Errorf("%s: label %s is not documented", name, l.GetName())
				}
			}
		}
	}
	if seen < 40 || listed["grpc_server_call_started_total"] || listed["grpc_server_call_duration_seconds"] {
		t.Errorf("%d families; not served: %v", seen, listed)
	}
}

// callGRPC sends one QueryRoute request.
func callGRPC(t *testing.T, n *node) {
	t.Helper()
	c, err := grpc.NewClient(n.conf.GRPC.Listen, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := metadata.AppendToOutgoingContext(context.Background(), "x-mq-client-id", "test-client")
	if _, err := pb.NewMessagingServiceClient(c).QueryRoute(ctx,
		&pb.QueryRouteRequest{Topic: &pb.Resource{Name: "orders"}}); err != nil {
		t.Fatal(err)
	}
}

// sameLabels reports whether the documented labels match the served ones. On the page, an optional label ends in a
// question mark.
func sameLabels(page, served []string) bool {
	for _, l := range page {
		if !strings.HasSuffix(l, "?") && !slices.Contains(served, l) {
			return false
		}
	}
	return !slices.ContainsFunc(served,
		func(l string) bool { return !slices.Contains(page, l) && !slices.Contains(page, l+"?") })
}

func TestDeliveryMetricsByTopicAndGroup(t *testing.T) {
	n, _ := startNode(t, nil)
	exchange(t, n, "ID-1", "")
	families := scrape(t, n)
	labels := []string{"topic", "orders", "consumer_group", "billing", "is_retry", "false", "is_system", "false",
		"cluster", "DefaultCluster"}
	if got := counted(families, "rocketmq_messages_out_total", labels...); got != 1 {
		t.Errorf("got %v delivered messages, want 1", got)
	}
	if got := counted(families, "rocketmq_throughput_out_total", labels...); got < 50 {
		t.Errorf("got %v delivered bytes, want at least 50", got)
	}
	sizes := families["rocketmq_message_size_bytes"]
	if sizes == nil || fmt.Sprint(sizes.Metric[0].Histogram.GetSampleCount()) != "1" {
		t.Errorf("got size histogram %v, want one sample", sizes)
	}
}

package telemetry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	exporter "go.opentelemetry.io/otel/exporters/prometheus"
	metricnoop "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/contrailmq/contrail/tracing/otlp"
)

// OTLP protocols.
const (
	ProtocolGRPC = "grpc"
	ProtocolHTTP = "http"
)

// scope is the instrumentation scope of all spans and metrics.
const scope = "github.com/contrailmq/contrail"

// Options configures Setup.
type Options struct {
	Endpoint   string // http(s)://host:port; if empty, no spans are created
	Protocol   string // ProtocolGRPC or ProtocolHTTP
	Headers    map[string]string
	Service    []attribute.KeyValue  // resource attributes, such as service.name
	Registerer prometheus.Registerer // if nil, no metrics are recorded
	Logger     *slog.Logger
}

// process holds the providers created by Setup.
type process struct {
	tracer trace.Tracer
	meters *meters
	stops  []func(context.Context) error
}

// current is nil before Setup and after its shutdown.
var current atomic.Pointer[process]

// Setup installs the SDK's global providers. The returned function flushes pending spans and
// disables telemetry.
func Setup(ctx context.Context, o Options) (shutdown func(context.Context) error, err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	res, err := resource.Merge(resource.Default(), resource.NewSchemaless(o.Service...))
	if err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	otel.SetErrorHandler(&errorLogger{log: o.Logger})
	p := &process{tracer: noop.NewTracerProvider().Tracer(scope)}
	if err := errors.Join(p.metrics(o, res), p.spans(ctx, o, res)); err != nil {
		return nil, fmt.Errorf("telemetry: %w", errors.Join(err, p.stop(ctx)))
	}
	current.Store(p)
	return p.stop, nil
}

// stop is the shutdown function that Setup returns.
func (p *process) stop(ctx context.Context) error {
	current.CompareAndSwap(p, nil)
	var errs error
	for _, stop := range slices.Backward(p.stops) { // stop spans first, so that their final counts are recorded
		errs = errors.Join(errs, stop(ctx))
	}
	otel.SetTracerProvider(noop.NewTracerProvider())
	otel.SetMeterProvider(metricnoop.NewMeterProvider())
	unwatch()
	return errs
}

// metrics sets up the meter provider. It must run before spans, because the span exporter uses the
// global meters.
func (p *process) metrics(o Options, res *resource.Resource) error {
	if o.Registerer == nil {
		return nil
	}
	reader, err := exporter.New(exporter.WithRegisterer(o.Registerer), exporter.WithoutScopeInfo(),
		exporter.WithoutTargetInfo())
	if err != nil {
		return err
	}
	// The default buckets suit milliseconds, but this instrument records seconds.
	exports := metric.NewView(metric.Instrument{Name: "otel.sdk.exporter.operation.duration"},
		metric.Stream{Aggregation: metric.AggregationExplicitBucketHistogram{Boundaries: requestBounds}})
	provider := metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(res), metric.WithView(exports))
	p.stops = append(p.stops, provider.Shutdown)
	otel.SetMeterProvider(provider)
	p.meters, err = newMeters(provider.Meter(scope))
	return err
}

// spans sets up the tracer provider that exports to the endpoint.
func (p *process) spans(ctx context.Context, o Options, res *resource.Resource) error {
	if o.Endpoint == "" {
		return nil
	}
	address, err := Address(o.Endpoint, o.Protocol)
	if err != nil {
		return err
	}
	e, err := otlp.Exporter(ctx, address, o.Headers)
	if err != nil {
		return err
	}
	q := newQueue(e)
	Watch("process", q.stats)
	provider := sdk.NewTracerProvider(sdk.WithResource(res), sdk.WithSpanProcessor(q))
	p.stops = append(p.stops, provider.Shutdown)
	otel.SetTracerProvider(provider)
	p.tracer = provider.Tracer(scope)
	return nil
}

// Address converts an endpoint and a protocol to the address format of package otlp. Its errors
// omit credentials.
func Address(endpoint, protocol string) (string, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || (u.Scheme != "http" && u.Scheme != "https") {
		return "", fmt.Errorf("endpoint: %q must have the form http://host:port or https://host:port", redacted(endpoint))
	}
	switch protocol {
	case ProtocolHTTP:
		if strings.Trim(u.Path, "/") == "" {
			u.Path = "/v1/traces"
		}
		return u.String(), nil
	case ProtocolGRPC:
		if strings.Trim(u.Path, "/") != "" {
			return "", fmt.Errorf("endpoint: %q must not have a path when the protocol is grpc", redacted(endpoint))
		}
		if u.Scheme == "https" {
			return "grpcs://" + u.Host, nil
		}
		return "grpc://" + u.Host, nil
	}
	return "", fmt.Errorf("protocol: %q must be grpc or http", protocol)
}

// redacted hides the parts of a URL that may contain a password or token.
func redacted(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return "…"
	}
	if u.RawQuery != "" {
		u.RawQuery = "…"
	}
	if u.User != nil {
		u.User = url.User("…")
	}
	return u.String()
}

// errorLogInterval limits how often SDK errors are logged. An unreachable receiver causes one for
// every batch.
const errorLogInterval = time.Minute

// errorLogger logs the SDK's errors at a limited rate.
type errorLogger struct {
	log  *slog.Logger
	last atomic.Int64 // time of the last log line, in Unix nanoseconds
}

// Handle implements otel.ErrorHandler.
func (c *errorLogger) Handle(err error) {
	now, last := time.Now().UnixNano(), c.last.Load()
	if now-last < int64(errorLogInterval) || !c.last.CompareAndSwap(last, now) {
		return
	}
	c.log.Warn("telemetry export failed; further errors are not logged for a minute",
		"err", err)
}

// FlushTimeout limits how long shutdown waits for each OTLP receiver, to leave time for client requests.
const FlushTimeout = 2 * time.Second

package telemetry

import (
	"context"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// Recovered reports that the log was opened and its state restored up to an entry.
func Recovered(start time.Time, dir string, entry uint64, err error) {
	operation("recover", start, err, attribute.String("contrail.log.dir", dir),
		attribute.Int64("contrail.log.entry", int64(entry)))
}

// EngineStarted reports that the embedded engine started, or failed to.
func EngineStarted(start time.Time, library string, err error) {
	operation("engine", start, err, attribute.String("contrail.engine.library", library))
}

// Shipped reports that a trail block was written or abandoned. The tries argument includes failed writes.
func Shipped(start time.Time, rows, bytes, tries int, err error) {
	operation("ship", start, err, attribute.Int("contrail.block.rows", rows),
		attribute.Int("contrail.block.bytes", bytes), attribute.Int("contrail.block.tries", tries))
}

// Sealed reports that a segment's sidecar and checkpoint were written.
func Sealed(start time.Time, segment uint64, err error) {
	operation("seal", start, err, attribute.Int64("contrail.segment", int64(segment)))
}

// operation records the span and duration of a finished operation.
func operation(name string, start time.Time, err error, attributes ...attribute.KeyValue) {
	p := current.Load()
	if p == nil {
		return
	}
	ended, outcome := time.Now(), "ok"
	if err != nil {
		outcome = "failed"
	}
	_, span := p.tracer.Start(context.Background(), "contrail "+name, trace.WithNewRoot(), trace.WithTimestamp(start),
		trace.WithAttributes(attributes...))
	span.SetAttributes(attribute.String("contrail.outcome", outcome))
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
	}
	span.End(trace.WithTimestamp(ended))
	if p.meters != nil {
		p.meters.operation.Record(context.Background(), ended.Sub(start).Seconds(),
			metric.WithAttributes(attribute.String("operation", name), attribute.String("outcome", outcome)))
	}
}

// Served reports a request to the console's API. route must be the route's pattern and not the actual URL, so that
// search terms are not exported.
func Served(start time.Time, method, route string, status int) {
	p := current.Load()
	if p == nil {
		return
	}
	ended := time.Now()
	attributes := []attribute.KeyValue{
		attribute.String("http.request.method", method), attribute.String("http.route", route),
		attribute.Int("http.response.status_code", status),
	}
	_, span := p.tracer.Start(context.Background(), method+" "+route, trace.WithNewRoot(),
		trace.WithSpanKind(trace.SpanKindServer),
		trace.WithTimestamp(start), trace.WithAttributes(attributes...))
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, http.StatusText(status))
	}
	span.End(trace.WithTimestamp(ended))
	if p.meters != nil {
		p.meters.request.Record(context.Background(), ended.Sub(start).Seconds(), metric.WithAttributes(attributes...))
	}
}

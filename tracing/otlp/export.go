package otlp

import (
	"context"
	"fmt"
	"net/url"
	"reflect"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// Exporter returns an OTLP exporter for an address such as http(s)://host:4318/v1/traces or
// grpc(s)://host:4317.
func Exporter(ctx context.Context, address string, headers map[string]string) (*otlptrace.Exporter, error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("otlp: invalid address %q: must be like http://host:4318/v1/traces or grpc://host:4317", address)
	}
	switch u.Scheme {
	case "http", "https":
		return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(address), otlptracehttp.WithHeaders(headers))
	case "grpc":
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpoint(u.Host), otlptracegrpc.WithInsecure(),
			otlptracegrpc.WithHeaders(headers))
	case "grpcs":
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpoint(u.Host), otlptracegrpc.WithHeaders(headers))
	}
	return nil, fmt.Errorf("otlp: invalid address %q: the scheme must be http, https, grpc or grpcs", address)
}

// exportEvery is the longest that a span waits for its batch to fill.
const exportEvery = time.Second

// Run exports spans until ctx is done. It then exports the queued spans and shuts the exporter down.
func (s *Sink) Run(ctx context.Context) error {
	batch := make([]sdk.ReadOnlySpan, 0, s.o.Batch)
	whole := context.WithoutCancel(ctx) // a batch in flight is limited only by its own timeout
	tick := time.NewTicker(exportEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case span := <-s.spans:
			batch = append(batch, span)
			if len(batch) == s.o.Batch {
				batch = s.export(whole, batch)
			}
		case <-tick.C:
			batch = s.export(whole, batch)
		case <-ctx.Done():
		}
	}
	last, cancel := context.WithTimeout(whole, s.o.Timeout)
	defer cancel()
	for {
		select {
		case span := <-s.spans:
			batch = append(batch, span)
			if len(batch) == s.o.Batch {
				batch = s.export(last, batch)
			}
			continue
		default:
		}
		break
	}
	s.export(last, batch)
	if err := s.o.Exporter.Shutdown(last); err != nil {
		s.o.Logger.Warn("cannot shut down the OTLP exporter", "err", err)
	}
	return ctx.Err()
}

// export sends a batch and returns it emptied for reuse. The exporter retries until the timeout. Spans that still fail
// are dropped; their rows remain in ClickHouse.
func (s *Sink) export(ctx context.Context, batch []sdk.ReadOnlySpan) []sdk.ReadOnlySpan {
	if len(batch) == 0 {
		return batch
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	failed := 0
	if err := s.o.Exporter.ExportSpans(ctx, batch); err != nil {
		failed = len(batch)
		if n, ok := rejectedSpans(err); ok {
			failed = int(min(max(n, 0), int64(failed)))
		}
		s.o.Logger.Warn("OTLP export reported a problem", "spans", len(batch), "notExported", failed, "err", err)
	}
	s.failed.Add(uint64(failed))
	s.exported.Add(uint64(len(batch) - failed))
	clear(batch)
	return batch[:0]
}

// rejectedSpans returns the number of spans that a receiver rejected, if err reports a partial success. The exporters
// keep that error's type in an internal package, so it is recognized by its field.
func rejectedSpans(err error) (int64, bool) {
	if v := reflect.ValueOf(err); v.Kind() == reflect.Struct {
		if n := v.FieldByName("RejectedItems"); n.IsValid() && n.CanInt() {
			return n.Int(), true
		}
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		return rejectedSpans(wrapper.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range wrapper.Unwrap() {
			if n, ok := rejectedSpans(inner); ok {
				return n, true
			}
		}
	}
	return 0, false
}

package wiring

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/tracing/otlp"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Tee exports a sample of message spans over OTLP.
type Tee struct {
	Endpoint, Protocol string
	Headers            map[string]string
	Sample             float64
}

// Start returns the sink for the spans, or nil without an endpoint. It adds what flushes the sink to l.
func (t Tee) Start(ctx context.Context, log *slog.Logger, l *stops.List) (trail.Sink, error) {
	if t.Endpoint == "" {
		return nil, nil
	}
	address, err := telemetry.Address(t.Endpoint, t.Protocol)
	if err != nil {
		return nil, fmt.Errorf("trail.otlp.%w", err)
	}
	exporter, err := otlp.Exporter(ctx, address, t.Headers)
	if err != nil {
		return nil, fmt.Errorf("trail.otlp: %w", err)
	}
	sink, err := otlp.New(otlp.Options{Exporter: exporter, Ratio: t.Sample, Honour: true, Logger: log})
	if err != nil {
		return nil, fmt.Errorf("trail.otlp: %w", err)
	}
	telemetry.Watch("trail", sink.Stats)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // must outlive the shippers that feed it
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = sink.Run(ctx) // only returns ctx's error
	}()
	l.Add(func(stopping context.Context) error {
		cancel()
		stopping, done := context.WithTimeout(stopping, telemetry.FlushTimeout)
		defer done()
		select {
		case <-ended:
		case <-stopping.Done():
			log.Warn("cannot flush message spans at shutdown", "stats", sink.Stats())
		}
		return nil
	})
	log.Info("message span export enabled", "endpoint", t.Endpoint, "protocol", t.Protocol, "sample", t.Sample)
	return sink, nil
}

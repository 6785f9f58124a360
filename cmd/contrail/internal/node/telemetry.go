package node

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"

	"github.com/contrailmq/contrail/tracing/otlp"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// selfMetrics is the environment variable that makes the OpenTelemetry SDK report metrics about its own queues and
// exporters.
const selfMetrics = "OTEL_GO_X_OBSERVABILITY"

// otlpFlushTimeout limits how long shutdown waits for each OTLP receiver, to leave time for client requests.
const otlpFlushTimeout = 2 * time.Second

// startTelemetry runs first, so that startup itself is traced. Its metrics go to a separate
// registry, which the console adds to /metrics later.
func (n *node) startTelemetry(ctx context.Context) error {
	if _, set := os.LookupEnv(selfMetrics); !set {
		if err := os.Setenv(selfMetrics, "true"); err != nil {
			return fmt.Errorf("telemetry: %w", err)
		}
	}
	n.registry = prometheus.NewRegistry()
	t := &n.conf.Telemetry
	stop, err := telemetry.Setup(ctx, telemetry.Options{
		Endpoint: t.Endpoint, Protocol: t.Protocol, Headers: t.Headers, Logger: n.log,
		Service: []attribute.KeyValue{
			attribute.String("service.name", "contrail"), attribute.String("service.version", Version),
			attribute.String("service.instance.id", n.conf.Node),
			attribute.String("rocketmq.cluster", n.conf.Cluster), attribute.String("rocketmq.broker", n.conf.Broker),
		},
		// All metrics of this process have these labels.
		Registerer: prometheus.WrapRegistererWith(prometheus.Labels{"cluster": n.conf.Cluster, "node_type": "broker",
			"node_id": n.conf.Node}, n.registry),
	})
	if err != nil {
		return err
	}
	n.stops.Add(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, otlpFlushTimeout)
		defer cancel()
		if err := stop(ctx); err != nil { // lost telemetry does not fail the shutdown
			n.log.Warn("cannot flush telemetry at shutdown", "err", err)
		}
		return nil
	})
	if t.Endpoint != "" {
		n.log.Info("telemetry export enabled", "endpoint", t.Endpoint, "protocol", t.Protocol)
	}
	return nil
}

// startTee returns the sink that exports a sample of message spans, or nil if none is configured.
func (n *node) startTee(ctx context.Context) (trail.Sink, error) {
	t := &n.conf.Trail.OTLP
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
	sink, err := otlp.New(otlp.Options{Exporter: exporter, Ratio: t.Sample, Honour: true, Logger: n.log})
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
	n.stops.Add(func(stopping context.Context) error {
		cancel()
		stopping, done := context.WithTimeout(stopping, otlpFlushTimeout)
		defer done()
		select {
		case <-ended:
		case <-stopping.Done():
			n.log.Warn("cannot flush message spans at shutdown", "stats", sink.Stats())
		}
		return nil
	})
	n.log.Info("message span export enabled", "endpoint", t.Endpoint, "protocol", t.Protocol, "sample", t.Sample)
	return sink, nil
}

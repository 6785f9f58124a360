package node

import (
	"context"
	"fmt"
	"os"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"

	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/tracing/telemetry"
)

// SelfMetrics is the environment variable that makes the OpenTelemetry SDK report metrics about its own queues and
// exporters. A node sets it for its own process.
const SelfMetrics = "OTEL_GO_X_OBSERVABILITY"

// startTelemetry runs first, so that startup itself is traced. Its metrics go to a separate
// registry, which the console adds to /metrics later.
func (n *node) startTelemetry(ctx context.Context) error {
	if _, set := os.LookupEnv(SelfMetrics); !set {
		if err := os.Setenv(SelfMetrics, "true"); err != nil {
			return fmt.Errorf("telemetry: %w", err)
		}
	}
	n.registry = prometheus.NewRegistry()
	t := &n.conf.Telemetry
	stop, err := telemetry.Setup(ctx, telemetry.Options{
		Endpoint: t.Endpoint, Protocol: t.Protocol, Headers: t.Headers, Logger: n.log,
		Service: []attribute.KeyValue{
			attribute.String("service.name", "contrail"), attribute.String("service.version", release.Version),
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
		ctx, cancel := context.WithTimeout(ctx, telemetry.FlushTimeout)
		defer cancel()
		if err := stop(ctx); err != nil { // lost telemetry does not fail the shutdown
			n.log.Warn("cannot flush telemetry at shutdown", "err", err)
		}
		return nil
	})
	if t.Endpoint != "" {
		n.log.Info("telemetry export enabled", "endpoint", t.Endpoint, "protocol", t.Protocol)
	}
	if n.conf.Debug.Listen == "" {
		return nil
	}
	stopProfiles, err := telemetry.ServeProfiles(n.conf.Debug.Listen, n.log)
	if err == nil {
		n.stops.AddCloser(stopProfiles)
	}
	return err
}

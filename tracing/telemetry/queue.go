package telemetry

import (
	"context"
	"sync/atomic"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/contrailmq/contrail/tracing/otlp"
)

// Limits of the queue.
const (
	maxQueue      = 2048
	maxBatch      = 512
	exportEvery   = time.Second
	exportTimeout = 10 * time.Second
)

// queue wraps the SDK's span batcher to count dropped spans, which the SDK drops silently. It
// admits no more spans than the batcher can hold, so every drop happens here.
type queue struct {
	sdk.SpanProcessor
	waiting                   atomic.Int64
	exported, dropped, failed atomic.Uint64
}

func newQueue(to sdk.SpanExporter) *queue {
	q := &queue{}
	q.SpanProcessor = sdk.NewBatchSpanProcessor(counting{to, q}, sdk.WithMaxQueueSize(maxQueue),
		sdk.WithMaxExportBatchSize(maxBatch),
		sdk.WithBatchTimeout(exportEvery), sdk.WithExportTimeout(exportTimeout))
	return q
}

// OnEnd implements sdk.SpanProcessor.
func (q *queue) OnEnd(s sdk.ReadOnlySpan) {
	if !s.SpanContext().IsSampled() {
		return // the batcher would skip it, so waiting would never be decremented
	}
	if q.waiting.Add(1) > maxQueue {
		q.waiting.Add(-1)
		q.dropped.Add(1)
		return
	}
	q.SpanProcessor.OnEnd(s)
}

func (q *queue) stats() otlp.Stats {
	return otlp.Stats{Exported: q.exported.Load(), Dropped: q.dropped.Load(), Failed: q.failed.Load()}
}

// counting wraps an exporter to update the queue's counters.
type counting struct {
	sdk.SpanExporter
	q *queue
}

// ExportSpans implements sdk.SpanExporter.
func (c counting) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := c.SpanExporter.ExportSpans(ctx, spans)
	c.q.waiting.Add(-int64(len(spans)))
	if err != nil {
		c.q.failed.Add(uint64(len(spans)))
	} else {
		c.q.exported.Add(uint64(len(spans)))
	}
	return err
}

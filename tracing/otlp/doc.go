// Package otlp exports a sample of the trail as OpenTelemetry spans. The spans have the same IDs,
// names and parents as those in ClickHouse's otel_traces view.
//
// Each span is one step of one message. Messages are sampled by a hash of their ID, so every node
// exports either all of a message's spans or none. Deliveries and settlements identify messages
// only by offset, so the Sink remembers recently sampled messages. A delivery that arrives before
// its messages is held until they arrive. The span of a scheduled wait is exported when the message
// is fired or canceled.
//
// The Sink never blocks: spans that do not fit in the queue are dropped and counted. Options.Queue
// and Options.Remember bound its memory. A block that is shipped again after a restart produces the
// same spans again.
//
// Run owns the exporter. The trail.Sink methods must not be called concurrently; Stats may be
// called from any goroutine.
package otlp

// Package telemetry reports the process's own operations through the OpenTelemetry SDK: log
// recovery, starting the embedded engine, shipping a block, sealing a segment and serving the
// console's API. Spans go to an OTLP receiver, and metrics go to the Prometheus registry behind
// /metrics. Spans of messages are exported by package otlp instead.
//
// Nothing here is on the message path. Operations are reported after they finish, and reporting
// never blocks: spans that do not fit in the queue are dropped and counted. Without an endpoint no
// spans are created, and before Setup the reporting functions do nothing.
//
// Setup installs the SDK's global providers, because the SDK's own instrumentation and that of
// libraries use them.
package telemetry

// Package receiver accepts the traces and logs of applications over OTLP, and keeps what explains the calls of their message
// handlers (ADR 36).
//
// Each request is folded on its own. The spans below a handler's span become that attempt's errors and its slowest call. A log
// record, or a span whose parent is in another request, is an orphan: it waits in memory until its attempt appears in the trail,
// which any node may have written, and is dropped if none does. A log record that names its message needs no span. Everything else is
// dropped at once.
//
// One request is decoded at a time, which bounds memory and CPU. One goroutine looks up the orphans, and one writes to each replica of
// the trail. A request is acknowledged once it is in memory, so a node that is killed loses the last seconds of reports.
//
// chain.go finds the failing line in a stack. tracing/trail/attempts matches a report to its delivery (ADR 36), and diagnostics/reported
// adds it to findings and notices errors that are acknowledged.
package receiver

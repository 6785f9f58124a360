// Package audit implements the audit log, which records changes, reads, exports, sign-ins and denied requests.
//
// Each node passes its records to a [Recorder], which aggregates repeats and queues the records until the leader of
// the meta group has committed them with [Store.Append]. The Store keeps them in compressed pages, each of which is a
// setting of the meta group (see docs/adr/0021-store-the-audit-log-in-settings.md).
//
// Records form three streams with separate size limits, so that a flood of denials or reads cannot push out changes.
// Each record carries its Recorder's ID and a number until it is stored, which makes it safe to repeat an append whose
// outcome is unknown.
//
// A Recorder runs one goroutine. A Store runs none.
package audit

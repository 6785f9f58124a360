// Package audit implements the audit log, which records changes, reads, exports, sign-ins and denied requests.
//
// Each node passes its records to a [Recorder], which aggregates repeats and queues the records until the leader of
// the meta group has committed them with [Store.Append]. The Store keeps them in compressed pages, which are items of
// the meta group's archive (see docs/adr/0021-keep-the-audit-log-in-the-log.md). Only their headers are in memory.
//
// A page holds one user's records of one stream, and each such lane has its own size limit, so that a flood of records
// can push out only its own. Each record carries its Recorder's ID and a number until it is stored, which makes it safe
// to repeat an append whose outcome is unknown.
//
// A Recorder runs one goroutine. A Store runs none.
//
// broker/replica/shard/metadata.go keeps the records through retention (ADR 21). ui/server/operations.go and
// broker/protocol/remoting/audit_requests.go list the requests that are recorded.
package audit

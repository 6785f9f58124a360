// Package clickhouse stores the trail in ClickHouse. It contains the schema and its migrations, the
// block writer, and the queries behind the console. It needs only an address or a dialer, and uses
// nearly the same SQL for the embedded engine, a single server and a replicated cluster.
//
// In a sharded cluster, each broker group is written directly to one shard, and queries read Distributed tables.
//
// Rows are encoded in ClickHouse's Native format as they are added to a Block, without allocating.
// Every insert has a deduplication token, so repeating it has no effect. The rollup_minute table
// holds per-minute sums, which materialized views maintain.
//
// Questions are asked of a Reader, whose trail.Scope limits them to what a user may see. Each takes a snapshot, which has the
// scans. reader.go lists the subjects of questions, and what each builds on. The store filters, projects and sums; it does not judge.
//
// Most queries are a scan of one table, which snapshot.read takes partly from the store and partly from the shippers'
// memory (see package recent). Their results are grouped and joined in Go. SQL that needs all rows at once, to count
// many of them, has the shippers write their rows first.
//
// A store from OpenInMemory has no server, and Go evaluates all its queries; see memory.go.
//
// Search values reach the server as bound parameters or as escaped constants. Every query has limits on
// time, memory and rows. A query that is interrupted is reported as failed, never as an empty result.
//
// Open does not contact the server. Migrations run on the first use that reaches it, and an
// up-to-date schema is only read. The otel_traces view exists for other tools, so the trail does
// not wait for it to be created.
//
// A Store is safe for concurrent use; a Block is not.
//
// tracing/recent/archive.go holds the rows of a store in memory, and tracing/ship/rebuild.go reports the deliveries that a restart cannot
// rebuild for it.
package clickhouse

// Package replicas keeps the copies of the trail (ADR 18). A [Set] runs this node's embedded engine, ships the rows of
// each broker group to every replica, and selects the replica that serves queries.
//
// A replica never hides a loss. Its keeper records a gap for rows that damage, a power loss or an unreachable node may
// have cost, before the engine serves a query, and refills the gap from the other replica if it can.
//
// Each pair of a broker group and a replica has a goroutine that ships. One goroutine supervises the engine and runs the
// keeper. In a cluster, another publishes this node's report and selects the replica.
//
// Where to look:
//
//   - The trail's rows in memory (ADR 14): flush.go sets how long they are held and held.go exchanges them. tracing/clickhouse/focus.go
//     loads one group's rows once for a question.
//   - The trail's two replicas (ADR 18): selector.go selects one for queries, and tracing/clickhouse/refill.go fills gaps. spare.go lets a
//     node without replicas stop without leaving one.
package replicas

// Package ship copies the trail into its store. A Shipper tails a broker group's log and the node's
// delivery journal, derives rows from them, and writes the rows in blocks. It only reads what the
// broker has already written, so a slow or unavailable store never blocks a message.
//
// # Exactly-once shipping
//
// A block holds the rows of a range of log entries and a range of journal records. It is written
// with one insert per table and then a row in ship_log, all under the same deduplication token.
// Each table ignores a token that it has seen before, so a partly written block can be completed by
// writing it again. That works only if the retry covers exactly the same range. The end of a block
// must therefore be durable before its first row is written.
//
// In a broker group with a single replica, the end of the block is saved in the local checkpoint,
// as the intent. After a crash, the shipper rebuilds that block and writes it under the same token.
//
// In a replicated broker group, another node may have to complete the block, so the end is recorded
// in the store instead, as a cut. Cuts are numbered, and the store keeps only the first proposal
// for each number. A replica proposes cut n+1 only when the block of cut n is complete, and a new
// leader starts by completing the newest cut. Correctness therefore does not depend on knowing who
// the leader is: a stale leader either repeats an insert that the store ignores, or loses its next
// proposal and stops. Each replica ships its own journal separately, using its checkpoint.
// DESIGN.md has the details.
//
// # Holes
//
// While the store is unavailable, the shipper retries the current block and reads nothing more. It
// does not hold back log retention. Entries and journal records that are deleted before they are
// read become a hole, which is recorded in ship_log. Everything that the broker recorded is thus
// stored, counted as lost, or still waiting to be shipped.
//
// # Batching and concurrency
//
// An insert costs about the same for a few rows as for thousands, so Options.Hold lets rows accumulate
// into larger blocks. A query gets them from Recent, or has them written by Flush. Memory use is limited
// to one block, the recent rows, the pending entry times and the deriver's state.
//
// Run uses one goroutine, or up to three in a replicated broker group. Status, Await, Flush and Recent
// may be called from any goroutine.
package ship

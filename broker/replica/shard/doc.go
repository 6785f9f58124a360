// Package shard implements one replica of a broker group: its raft log and the state derived from
// that log (queue index, catalog, consumer offsets, timers, transactions and deliveries).
//
// # The loop
//
// One goroutine, the loop, makes all changes to that state. Other goroutines put work into an inbox
// and wake it. In each turn the loop drains the inbox, passes peer messages to raft, and then
// proposes, writes and applies entries until it has to wait for an fsync, a peer or a timer. A send
// takes these steps:
//
//   - Submit queues a Batch, which holds the messages that one connection read at once.
//   - The leader merges the pending batches into one log entry of up to about EntryBytes (group
//     commit), assigns each message its queue offset and log position, and proposes the entry.
//   - Raft appends the entry to the log and sends it to the followers.
//   - Each replica calls fdatasync. With Options.Durable, a replica counts toward the quorum only
//     after that call, so a committed entry is durable on a majority. Without it, a write to the
//     page cache counts and the fsync follows in the background.
//   - The loop applies the committed entry, which makes its messages visible to consumers, and
//     calls Batch.Done.
//
// Acks, leases, transaction outcomes and timer deliveries take the same path, guarded by a
// precondition; see Proposal.
//
// # Guarantees
//
// Each Batch is completed exactly once. It succeeds only after its entry has been committed and
// applied. If the entry may or may not have been stored, the error is ErrUncertain. A leader
// assigns offsets and positions only after it has applied an entry of its own term. Applying an
// entry depends only on the contents of the log. After the log fails, all batches are rejected and
// nothing more is applied.
//
// # Checkpoints and repair
//
// When a segment is sealed, the shard writes the segment's index file (its sidecar) and a
// checkpoint, which is the state as of the segment's last entry. Recovery loads the checkpoint and
// replays the later entries through raft. Segments end at the same entry on all replicas, unless
// one was ended early, so replicas compare checkpoint hashes to detect divergence. A replica with a
// corrupt log discards it and fetches a snapshot from the leader. It neither votes nor campaigns
// until it has caught up with its old log.
//
// # Concurrency
//
// Background goroutines do the slow work: fsync, sealing segments, serving and verifying snapshots,
// scrubbing, firing and reparking timers, deduplicating sends, planning deletions, copying retained
// messages and offloading segments. Submit,
// Do, Receive, PeerMessage and the read methods are safe for concurrent use. Batch.Done and the
// callbacks in Options usually run on the loop and must not block.
//
// Where to look:
//
//   - Deleting messages (ADR 35): deletion.go describes the steps. tally.go has the majority, and reports.go decides which replica is fit
//     to lead.
//   - Retention per topic (ADR 34) and deduplication (ADR 33): expiry.go, keeper.go and dedup.go. diagnostics/preview previews them.
//   - Unfinished work (ADR 47): unfinished.go and handled.go. broker/service/unfinished.go says which groups are in use.
//   - Repair of a corrupt replica: repair.go. broker/storage/seglog/watermark.go detects a log that has lost its end.
package shard

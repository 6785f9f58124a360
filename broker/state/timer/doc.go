// Package timer tracks a broker group's delayed and scheduled messages: which are waiting, which is due next, and
// which were fired or canceled. The messages themselves are in the log.
//
// # How timers work
//
// A delayed message is first parked: it is stored in a parking topic (SCHEDULE_TOPIC_XXXX or rmq_sys_wheel_timer),
// with its real topic and due time as properties. The table indexes it with a small [Entry]. Entries are ordered by
// due time and then by log position.
//
// When entries come due, the leader fires them: it writes one raft entry that contains copies of the messages in their
// real topics and a command that advances the table's [Cursor]. Everything at or before the cursor is finished, so
// fired entries need no individual state. Canceling a message adds its entry to a set, and the cursor skips it.
//
// Each log segment has its own sorted run of entries. The run is in memory ([OpenRun]) while the segment grows, and in
// the segment's sidecar file ([Run]) once it is sealed. Due finds the next entries by merging these runs.
//
// A message with a long delay would keep retention from deleting its segment. The leader can therefore repark: it
// copies the pending messages before some position to the end of the log, which makes all entries before that position
// void. An entry is pending if it is after the cursor and neither canceled nor void.
//
// # Invariants
//
// The state depends only on the log, not on which segments a replica has sealed or deleted, so Save returns the same
// bytes on every replica. Parking an entry at or before the cursor is an error, because it would never fire. Each fire
// starts at the cursor, and each repark where the previous one ended. The entries of a sealed run never change.
//
// The package has no clock. The caller decides whether a due time has arrived, and must make sure that no proposed but
// unapplied message is due before the entries it fires.
//
// # Concurrency
//
// Only the goroutine that applies the log may call Park, Fire, Repark, Rewind, Cancel, Due, Next, Attach, Replace,
// DropBefore, Restore and Reset. The goroutine that writes sidecars may call Seal, and any goroutine may call the
// other methods. Due, Next, HasPending, OldestPending and CountPending read from disk while holding the lock, which
// blocks Park; Find and Oldest read without it.
//
// DESIGN.md gives the reasons for this design.
package timer

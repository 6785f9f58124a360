// Package replay delivers messages that are selected from the trail to one consumer group again.
//
// A replay is a [Job] in the registry. It stores the selection rather than the messages, together with the position of
// the last message that was handled. The selection covers only the past and is sorted by store time, so any node can
// compute the remaining messages. The [Runner] on the leader of the first broker group does the work, with one goroutine
// for each job.
//
// Progress is saved every few seconds, so a new leader repeats some batches. That is safe, because the broker finds the
// copies that a replay has already stored (see service.Replays).
//
// broker/service/replay.go stores the copies.
package replay

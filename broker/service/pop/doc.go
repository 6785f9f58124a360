// Package pop implements pop consumption, in which a consumer receives messages from any queue of a
// topic and acknowledges each one individually.
//
// # Leases
//
// A lease records that some messages of one queue were handed to a consumer group at a given time
// (the pop time). The messages are then in flight: the group does not receive them again until the
// lease's invisible time has passed. Leases are stored in the raft log, and a pop returns its
// messages only after their leases are committed and applied, so leases survive a change of leader.
// The client refers to a leased message by its Handle.
//
// A message leaves its lease in one of three ways:
//   - The client acknowledges it.
//   - The client changes its invisible time, which moves it to a new lease with a new handle.
//   - The lease expires. The leader then revives the message: it copies it to the group's retry
//     topic, or to the dead-letter topic if no retries are left.
//
// Ordered pops differ. A queue has one lease at a time and is blocked while a message of that lease
// is invisible. Expired messages are redelivered from the same queue instead of a retry topic.
//
// # Durability
//
// Leases, acks and revivals are raft proposals, each guarded by a precondition on the group's state
// in the queue. An ack becomes durable when its raft entry is committed, which by default means
// that the entry has been fsynced on a majority of the replicas. The client gets its response after
// that; see ackQueue.onDone.
//
// # Concurrency
//
// The package runs a few workers that resume pops, a sweeper that times out long polls, and a
// goroutine that revives expired leases. Callbacks may run on these or on the shard's goroutine and
// must not block. The package reaches the rest of the service through Deps.
package pop

// Package delivery tracks the messages that a broker group has handed to consumers: pop leases, and
// messages that consumers sent back for a retry.
//
// A pop leases messages from one queue to one client until the invisible time ends. The lease is
// identified by its handle: the offset at which the pop started reading (start) and the time of the
// pop. A leased message is in flight until it is acked or revived. A revival records, after the
// lease has expired, that the message was copied to the pop retry topic or the dead-letter queue,
// or that it no longer exists. Changing a message's invisible time moves it to a new lease with a
// new handle. The group's consumer offset, called low here, is the lowest offset in flight, or the
// next offset to pop if there is none.
//
// An ordered queue has a single batch in flight instead of leases. The queue is blocked until the
// invisible time of every message in the last pop has ended. Unacked messages are then redelivered
// from the same queue, and new messages are popped only when none remain. A client may tag a pop
// with an attempt ID; repeating the ID returns the same batch.
//
// The sent-back set of a queue holds the offsets that were copied to the group's retry topic or
// dead-letter queue (request code 36) and that the group has not yet committed past.
//
// A log record either applies exactly or is an error. The leader therefore validates each record with
// CanLease, CanAck, Settle, TrimRevival or CanSendBack, after all earlier records for the same queue have
// been applied. Every offset below a queue's next offset is either in exactly one lease or finished. The
// output of Save depends only on the applied records. A queue with nothing in flight and nothing sent back
// is removed from the table, because the consumer offset describes it fully.
//
// A Table is safe for concurrent use, but only one goroutine may apply records. DESIGN.md explains
// why leases are stored in the log.
package delivery

// Package derive turns the broker's own records into trail rows. Its inputs are the committed
// entries of the replicated log and the records of the node's delivery journal. Its outputs are
// messages, deliveries, settlements, steps and events. It does no I/O, reads no clock and starts no
// goroutines. A Deriver is not safe for concurrent use.
//
// Some facts are not in any single record, so the Deriver keeps state to infer them. An offset
// commit settles the range that starts at the previous commit or, for a group's first commit, at
// the first offset delivered to the group. A delivery below the highest offset delivered so far is
// a redelivery. A jump in a queue's offsets means that messages were lost. Save and Restore carry
// this state across restarts, and the same log and journal always produce the same state.
//
// A value that cannot be determined is -1 or empty; it is never guessed. Each row is passed to the
// Sink once, and the row and its strings are valid only during that call. Deriving a message does
// not allocate. A damaged message, command or client trace report is counted, and everything before
// it in the entry is still derived.
//
// A copy is parked if it is in a parking topic and has a real topic and a due time. It is fired if
// it has no producer and is in the same entry as the timer command that covers its due time. A half
// message is in the half topic and has a real topic, and its committed copy has the commit flag.
// Cancellations, transaction decisions and transaction checks identify a copy by its log position
// rather than by message ID.
package derive

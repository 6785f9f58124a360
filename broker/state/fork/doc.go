// Package fork keeps offsets from an abandoned log from skipping the messages that have reused them.
//
// A forced promotion or a restore continues the log from an earlier [Point]. Consumers may still hold offsets from the
// part that was left out, and the same offsets now belong to other messages. Nothing in a request shows which log an offset
// came from, so the broker accepts one only if it can account for it:
//
//   - it is not beyond the group's committed offset; or
//   - it is not beyond the fork, and the group has no offset or its consumers choose their own; or
//   - this log gave it to the same connection, in response to a pull or to a query.
//
// Any other pull is moved back (see [Doubt.Resume]), and any other commit is ignored. A [Guard] makes both decisions from the
// [Facts] of a replica and the connection's [Session].
//
// The rule is about connections rather than groups, because one consumer's progress says nothing about another's offset.
// Its price is that a consumer which reconnects receives its uncommitted messages again.
//
// A Session ends with its connection, which leaves two limits. A consumer that has been moved back can still commit an old offset
// if it reconnects before it has finished its old messages. And a consumer in [Known], or one that keeps its connection, is not
// checked again if it visits the other site and returns.
//
// The package does no I/O and reads no clock. Its types are safe for concurrent use.
package fork

// Package fork keeps offsets from an abandoned log from skipping the messages that have reused them.
//
// A forced promotion or a restore continues the log from an earlier [Point]. Consumers may still hold offsets from the
// part that was left out, and the same offsets now belong to other messages. Nothing in a request shows which log an offset
// came from, so the broker accepts one only if it can account for it:
//
//   - it is not beyond the fork, or not beyond the group's committed offset; or
//   - this log gave it to the same connection, in response to a pull or to a query.
//
// Any other pull is moved back to the group's committed offset or, without one, to the fork. Any other commit is ignored.
// The rule is about connections rather than groups, because one consumer's progress says nothing about another's offset.
// Its price is that a consumer which reconnects receives its uncommitted messages again.
//
// The package does no I/O and reads no clock. Its types are safe for concurrent use.
package fork

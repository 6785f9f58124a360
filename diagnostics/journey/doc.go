// Package journey follows a business key across all topics: the messages that were sent with it, those that were
// rejected, and what happened to each.
//
// A [Stop] is one send or one rejection. A [Note] points out something about several stops, such as a duplicate or a
// message that was overtaken. Notes are based only on records that exist. The exception is the count of messages,
// which requires proof that no record is missing. The package does no I/O.
package journey

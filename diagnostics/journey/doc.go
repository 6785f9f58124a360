// Package journey follows a business key across all topics: the messages that were sent with it, those that were
// rejected, and the fate of each.
//
// A [Stop] is one send or one rejection. A [Note] points out something about several stops, such as a duplicate or a
// message that was overtaken. Every note rests on records that are present, except the count of messages, which needs
// a proof that none is missing. The package is pure.
package journey

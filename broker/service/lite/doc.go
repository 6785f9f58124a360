// Package lite knows which client subscribes to which lite topics (RocketMQ's RIP-83), and which of them are ready: may
// have messages for it.
//
// Words: a session is one client of a consumer group, with the lite topics that it subscribes to. A group is bound to
// one parent topic by its attributes (group.go). The clients of a wildcard group subscribe to all lite topics of the
// parent; they share one session.
//
// A message makes its lite topic ready in the sessions that subscribe to it, and wakes their pops: both cost what the
// subscribers cost, not what exists. A pop takes ready ones, and finds by itself whether there is something: one that
// is blocked, because a client of the group has messages of it, is ready again when these are acknowledged or their
// time is over. So nothing is lost when a lite topic is ready too often, and no session has to be asked what it holds.
//
// Subscriptions are no state of the log. Clients tell all of theirs every 30 seconds, and nodes tell each other at once
// what clients tell: every member knows them, and looks through them when it begins to lead. A node that restarts gets
// them from the others (restore.go).
//
// Goroutines: one takes what the log's goroutine tells, one counts what retention took (unread.go). The rest is safe
// for concurrent use.
package lite

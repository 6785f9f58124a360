// Package lite tracks which clients subscribe to which lite topics (RocketMQ's RIP-83), and which
// of those topics are ready, meaning that they may have messages for the client.
//
// A session holds the subscriptions of one client in a consumer group. The group's attributes bind
// it to one parent topic. The clients of a wildcard group subscribe to all lite topics of the
// parent and share one session.
//
// A new message marks its lite topic as ready in the subscribing sessions and wakes their pops. The
// cost depends on the number of subscribers, not on the number of lite topics. Readiness is only a
// hint: a pop takes ready topics and checks them for messages, so a false positive is harmless. A
// lite topic is blocked while the group has messages of it in flight, and becomes ready again when
// they are acknowledged or their lease expires.
//
// Subscriptions are not stored in the log. Clients resend all of theirs every 30 seconds, and nodes
// forward changes to each other immediately. Every replica therefore knows them, and rescans them
// when it becomes the leader. A node that restarts fetches them from the others; see
// Service.Restore.
//
// One goroutine processes new-message notifications from the shard, and another counts the unread
// messages that retention deleted. A Service is safe for concurrent use.
package lite

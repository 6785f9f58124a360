// Package group tracks the connected producers and consumers by group, along with their
// subscriptions. The state is kept in memory, since clients resend it in a heartbeat every 30
// seconds. Until those heartbeats arrive, a broker that has just started relies on a saved
// Snapshot.
//
// A member is a consumer on one connection. Each has its own subscriptions, and those with the same
// form a Cohort. The group's subscription to a topic is the newest that a member has. When a group's
// members or subscriptions change, all its members are notified (code 40). A connection is removed
// from its groups when it closes or sends no heartbeat for ExpireAfterMillis. Producers are tracked
// so that the broker can choose one for a transaction check.
//
// The package starts no goroutines and never reads the clock; callers pass the time in Unix ms. A Registry
// is safe for concurrent use, and calls Conn.Notify and Registry.OnEvent without holding its lock.
package group

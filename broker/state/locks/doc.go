// Package locks tracks which client holds the lock on each queue of an ordered consumer group. Locks are replicated
// through the log, so a failover neither loses a lock nor grants it twice.
//
// A lock belongs to one client ID and lasts for DurationMillis unless the client renews it. It never expires early,
// even if leaders' clocks disagree. The package does not read a clock; callers pass in the time.
package locks

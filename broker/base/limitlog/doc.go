// Package limitlog rate-limits log messages, so that many misbehaving peers or a rapid reconnect
// loop cannot flood the log. Each message reports how many similar ones were suppressed before it.
//
// Messages are grouped by a key that the caller chooses. Up to 256 keys are tracked separately, and
// any further keys share one limit. A Log is safe for concurrent use and starts no goroutines.
package limitlog

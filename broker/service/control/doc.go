// Package control enforces the pauses, evictions, delivery rate limits and send quotas that operators set.
//
// A node has one [Controls], which all its broker groups share. The rules are immutable and are replaced as a whole, so
// a request that no rule applies to costs one atomic load.
//
// Each rate limit and each quota has a token bucket on every node, and no request waits for another node. Several times
// per second, the nodes exchange how many tokens they have used and whether they ran out. [Controls.Step] then sets the
// rate at which this node's buckets fill; see limiter.step.
//
// The package reads no clock, does no I/O and starts no goroutine. Times are in Unix ms. Everything in it is safe for
// concurrent use.
//
// controls.go in broker/service and in broker/service/pop enforces the decisions, and broker/cluster/controls connects the nodes (ADR 22).
package control

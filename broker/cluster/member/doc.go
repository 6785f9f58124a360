// Package member is a running node as a member of its cluster. It is the real host of a change.Executor, describes the cluster's nodes
// and changes, says when the node's routes are complete, and moves its clients away before it stops (ADR 38).
//
// One goroutine reconciles the node with the topology, and one places the leaders. The other methods are safe for concurrent use.
//
// drain.go takes the steps of stopping a node (ADR 38). In broker/cluster/plan, shutdown.go decides how long to wait, and stop.go whether a
// stop is safe.
package member

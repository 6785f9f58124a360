// Package live runs diagnosis on a node. It collects the evidence from the node's broker groups and from the other nodes, and passes
// it to the packages that decide. Each watcher has its own goroutine, and publishes immutable results.
package live

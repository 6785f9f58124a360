// Package identity detects nodes that have lost their data. A node picks a random incarnation
// number when its data directory is created, and the other nodes remember it. A node that returns
// with the same ID and a different incarnation has lost its log. Its vote could elect a leader that
// lacks acknowledged entries, so its peers reject it. It can rejoin under a new ID.
//
// A peer's incarnation is durable before any of its messages are accepted.
package identity

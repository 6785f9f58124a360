// Package node is what one process of Contrail runs: it opens and wires name server, broker groups, trail, console and
// alarms, and stops them in the opposite order.
//
// A node has a member of each of its broker groups (broker.go). What the nodes agree on is package cluster; this one
// does what it says (follow.go) and changes it for shell and console (agreed.go, access.go).
//
// Goroutines: each part has its own; Serve returns when all have ended.
package node

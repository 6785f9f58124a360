// Package cluster is what the nodes of a cluster agree on while they run: its topology (agreement.go), its users
// (users.go), and who should lead which broker group (leadership.go).
//
// What is agreed is kept in the log of the first broker group, the meta group. Its leader makes one change at a time;
// each node goes by what it has applied or heard, and keeps the newest topology in a file for its next start.
package cluster

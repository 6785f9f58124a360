// Package groups is a node's handle on the cluster's broker groups: its own replicas, the leaders and addresses of all replicas, and
// reads that work whether or not the node holds one.
//
// A node opens a Replica for every broker group, because it routes and forwards for all of them. One that is not a member of its
// raft group stays empty. The methods of Set and Replica are safe for concurrent use unless their comments say otherwise.
//
// reads.go reads a broker group that has no replica on the node, and counts.go counts its messages.
package groups

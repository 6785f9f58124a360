// Package meta manages the state that a cluster's nodes share: the topology, the users, the registry and the audit log.
//
// That state is stored in the log of the first broker group, called the meta group, whose leader makes one change at a time. Each
// node uses the newest state that it has applied or received, and saves the topology to a file for its next start.
package meta

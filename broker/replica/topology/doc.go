// Package topology holds the cluster settings that can change at run time: added and retired broker groups, the
// preferred leader of each group, and drained nodes, which should not lead any group.
//
// The topology is stored in a topic of the meta group, which is the configured broker group whose
// name sorts first. It is therefore replicated to a majority, and its changes are ordered like
// messages. Each node also caches the latest topology in its data directory, for use at startup
// before any group has a leader.
package topology

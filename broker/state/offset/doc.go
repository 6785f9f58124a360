// Package offset holds the committed offsets of consumer groups: the next offset that each group will consume in each
// queue.
//
// A client's commit is first staged in memory, where readers see it immediately. It is then proposed in a later raft
// entry and applied once that entry commits. A staged commit takes precedence over the applied one until it is applied
// itself or replaced by a newer one. Commits are applied in log order, and only applied commits are saved in
// checkpoints.
//
// A reset is a commit made on the group's behalf. It is marked in its Client field (see [ResetBy]), so every replica
// recognizes it, even after a restart, until the group commits again.
//
// A Table is safe for concurrent use.
package offset

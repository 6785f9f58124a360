package consensus

import pb "go.etcd.io/raft/v3/raftpb"

// changes tracks the membership changes in the log that the stored commit index does not cover yet.
//
// Raft computes quorums from the last applied configuration, which after a restart is the last one known to
// be committed. A member that forgot that a change was committed would use the old configuration. It could
// then elect a leader together with removed members, or, if those are gone, be unable to elect anyone. The
// commit index is therefore written whenever it passes a membership change. That write is synced along with
// the next acknowledged entry, and so no later than the next change.
type changes struct {
	indexes []uint64
	unread  uint64 // last index at startup; any entry up to it may be a change
}

// put records an appended entry, and forgets the changes that it overwrites.
func (c *changes) put(e *pb.Entry) {
	for n := len(c.indexes); n > 0 && c.indexes[n-1] >= e.GetIndex(); n-- {
		c.indexes = c.indexes[:n-1]
	}
	if e.GetType() != pb.EntryNormal {
		c.indexes = append(c.indexes, e.GetIndex())
	}
}

// passed reports whether advancing the commit index from index from to index to may commit a membership change.
func (c *changes) passed(from, to uint64) bool {
	if to <= from {
		return false
	}
	return from < c.unread || len(c.indexes) > 0 && c.indexes[0] <= to
}

// forget drops the changes covered by a commit index that has been written.
func (c *changes) forget(commit uint64) {
	n := 0
	for n < len(c.indexes) && c.indexes[n] <= commit {
		n++
	}
	c.indexes = append(c.indexes[:0], c.indexes[n:]...)
}

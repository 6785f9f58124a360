package shard

import (
	"github.com/contrailmq/contrail/broker/state/message"
)

// Retention returns the limits that apply now. It is safe for concurrent use.
func (s *Shard) Retention() Retention { return s.opts.retention() }

// PinnedSegment returns the segment that retention cannot delete until the leader has reparked its
// messages, or 0 if the last retention pass found none.
func (s *Shard) PinnedSegment() (seq uint64) { return s.reclaimer.heldSeq.Load() }

// DeletedEarly returns a topic whose unexpired messages were recently deleted by the size limit, or "".
func (s *Shard) DeletedEarly() string {
	if e := s.deleter.early.Load(); e != nil && s.opts.Now().Sub(e.at).Abs() < EarlyDeletionReportedFor {
		return e.topic
	}
	return ""
}

// LiteStart returns the position before which the messages of lite topics have been deleted.
func (s *Shard) LiteStart() int64 { return s.keeper.liteStart() }

// Expired reports whether retention has deleted v, which may still be on the disk.
func (s *Shard) Expired(v message.View) bool {
	if keyOnly(v) && isResent(v) { // it stays as long as its dead letter
		return false
	}
	if message.IsLite(v.QueueID()) {
		return v.Position() < s.LiteStart()
	}
	t := s.index.Lookup(string(v.Topic()))
	if t == nil {
		return false
	}
	q := t.Find(v.QueueID())
	return q != nil && v.QueueOffset() < q.Expired()
}

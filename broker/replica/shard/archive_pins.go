package shard

import (
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/state/archive"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// archivePins keeps retention from deleting the archive's bodies before they have been moved to the end of the log.
type archivePins struct {
	*env

	index func() *archive.Index
	read  func(archive.Item) ([]byte, error)

	pinned  atomic.Int64                     // see Shard.ArchivePinned
	rescued atomic.Pointer[map[int64][]byte] // archived bodies of deleted segments, by position
}

// unpinIfMoved reports whether the last pinned body has just been moved.
func (s *archivePins) unpinIfMoved() bool {
	pinned := s.pinned.Load()
	if pinned == 0 {
		return false
	}
	s.pin(pinned)
	return s.pinned.Load() == 0
}

// pin notes that retention is about to delete the log before a position.
func (s *archivePins) pin(before int64) {
	if len(s.unmoved(before)) == 0 {
		before = 0
		s.rescued.Store(nil)
	}
	s.pinned.Store(before)
}

// unmoved returns the items before a position whose bodies this replica still has.
func (s *archivePins) unmoved(before int64) []archive.Item {
	first, rescued := s.log.FirstPos(), s.rescued.Load()
	return slices.DeleteFunc(s.index().Between(0, before), func(i archive.Item) bool {
		return i.Pos < first && (rescued == nil || (*rescued)[i.Pos] == nil)
	})
}

// release reports whether seg can be deleted without losing archived bodies. A starved replica (see reclaimer.starved)
// cannot store their move until a segment has been deleted, so it holds them in memory in between.
func (s *archivePins) release(seg seglog.SegmentInfo, starved bool) bool {
	items := s.index().Between(seg.FirstPos, seg.EndPos)
	if len(items) == 0 || !starved {
		return len(items) == 0
	}
	rescued := map[int64][]byte{}
	if old := s.rescued.Load(); old != nil {
		maps.Copy(rescued, *old)
	}
	for _, item := range items {
		body, err := s.read(item)
		if err != nil && !errors.Is(err, errLost) {
			return false
		}
		rescued[item.Pos] = body
	}
	s.rescued.Store(&rescued)
	return true
}

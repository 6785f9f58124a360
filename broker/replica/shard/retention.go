package shard

import (
	"errors"
	"sort"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// retain drops whole segments: those whose newest message is older than RetentionAge, and the oldest while the log is
// larger than RetentionBytes. Only segments that a checkpoint covers may go. Where old segments go to a store, only age
// counts: what is too much for the disk goes there.
func (s *Shard) retain(now time.Time) error {
	segs := s.log.Segments()
	limit := now.Add(-s.opts.RetentionAge).UnixMilli()
	bytes := s.log.Bytes()
	each := bytes / int64(len(segs))
	bytes += s.letters.bytes()
	n, held := 0, false
	for n < len(segs)-1 && (segs[n].Seq < s.sealedSeq.Load() || s.opts.Bug.Is(inject.DropUnsaved)) {
		old := segs[n+1].CreatedMillis < limit
		large := s.opts.Away == nil && s.opts.RetentionBytes > 0 && bytes > s.opts.RetentionBytes
		if !old && !large {
			break
		}
		held = s.held(segs[n])
		if held || s.guarded.undecided(segs[n]) || !s.letters.release(segs[n], segs[n+1].CreatedMillis, now) {
			break
		}
		bytes -= each
		n++
	}
	s.reparking.vain.Store(false)
	if !held {
		held = s.mover.moveAway(segs[n:], now)
	}
	if !held {
		s.heldSeq.Store(0)
	}
	if n == 0 {
		return nil
	}
	return s.drop(segs[n].Seq, segs[n].FirstIndex, n)
}

// HeldBack is the segment that retention would take next and keeps because messages are parked in it, until the leader
// has reparked them. 0: there is none, as of the last time that retention looked.
func (s *Shard) HeldBack() (seq uint64) { return s.heldSeq.Load() }

// held says that a segment may not go because messages are parked in it. The leader reparks them; when they are still
// there when retention looks again, that is told once.
func (s *Shard) held(seg seglog.SegmentInfo) bool {
	held, err := s.timers.Held(seg.Seq)
	if err != nil {
		s.opts.Log.Warn("it cannot be told whether messages are parked in a segment; it is kept", "segment", seg.Name,
			"err", errors.Join(err, s.checkpoints.repairTimers(err)))
		return true
	}
	if held && s.heldSeq.Swap(seg.Seq) == seg.Seq && s.heldTold != seg.Seq {
		s.heldTold = seg.Seq
		n, err := s.timers.Segment(seg.Seq, seg.FirstPos, seg.EndPos)
		s.opts.Log.Warn("retention keeps a segment in which messages are parked that are not due yet",
			"segment", seg.Name, "messages", n, "err", err)
		s.event(journal.HeldByTimers, "segment", seg.Seq, "messages", n)
	}
	return held
}

// drop removes the index first, so that no row points to what is gone.
func (s *Shard) drop(seq, firstIndex uint64, segments int) error {
	before, from := s.bounds(), s.log.FirstPos()
	defer func() {
		s.tellUnread(before)
		if s.leaderTerm != 0 && s.opts.TookLites != nil && s.lites.table.Total() > 0 {
			s.opts.TookLites(from, s.log.FirstPos())
		}
	}()
	s.timers.DropBefore(seq)
	if err := s.index.DropBefore(seq); err != nil {
		s.opts.Log.Warn("old sidecars not removed", "before", seq, "err", err)
	}
	if _, err := s.log.DropBefore(firstIndex); err != nil {
		return err
	}
	s.event(journal.SegmentsDeleted, "segments", segments, "entry", firstIndex)
	return nil
}

// DeletesAt foresees when retention takes a message that was stored at a time, both ms; 0: not foreseeable. Any
// goroutine may ask.
func (s *Shard) DeletesAt(stored int64, now time.Time) int64 {
	segs := s.log.Segments()
	created := make([]int64, len(segs))
	for i := range segs {
		created[i] = segs[i].CreatedMillis
	}
	room := int64(0)
	if s.opts.RetentionBytes > 0 && s.opts.Away == nil {
		room = s.opts.RetentionBytes / max(s.log.Bytes()/int64(len(segs)), 1)
	}
	return deletesAt(stored, now.UnixMilli(), created, s.opts.RetentionAge.Milliseconds(), room)
}

// deletesAt: a segment goes when all of it is older than age, or when more than room segments are there (0: any number
// may be), which is foreseen from the pace at which they came so far. The last one does not go, and nobody knows when
// it is full. All times are ms.
func deletesAt(stored, now int64, created []int64, age, room int64) int64 {
	last := len(created) - 1
	in := sort.Search(len(created), func(i int) bool { return created[i] > stored }) - 1
	in = max(in, 0)
	if in == last {
		return 0
	}
	at := created[in+1] + age
	if room > 0 {
		pace := (created[last] - created[0]) / int64(last)
		missing := int64(in) + room - int64(last)
		at = min(at, created[last]+missing*pace)
	}
	return max(at, now)
}

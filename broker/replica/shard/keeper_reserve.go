package shard

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// reserveName is the file that reserves disk space. A segment cannot be deleted until its retained messages have been
// copied, so on a full disk the copy is written into this file. A margin of free space would not work, because the other
// broker groups and the trail share the disk.
const reserveName = "reserve"

// reserveBytes returns the space for the messages of one segment, with room for indexes and checkpoints.
func (s *keeper) reserveBytes() int64 {
	segment := cmp.Or(s.opts.SegmentBytes, seglog.DefaultSegmentBytes)
	return segment + segment/2
}

// wantedReserve returns the size that the reserve should have. One part is for copying messages out of a segment, and
// another for moving its timers; see decideRescue.
func (s *keeper) wantedReserve() (size int64) {
	if r := s.opts.retention(); r.Letters > r.Age || len(s.catalog.WithRetention()) > 0 || len(s.all()) > 0 {
		size = s.reserveBytes()
	}
	_, open := s.txn.Oldest()
	if (open || s.timers.Counts().Scheduled > 0) && s.sealedSeq.Load() > 0 && !s.rescuing {
		size += s.reserveBytes()
	}
	return size
}

// short reports whether a copy may not fit in the free space.
func (s *keeper) short() bool {
	_, free, err := s.opts.FS.Usage(s.opts.Dir)
	return err == nil && free < 2*s.reserveBytes() // the log may take a segment in the meantime
}

// reserve resizes the reserve to its target, as far as the disk allows. Each retention pass calls it, right after it has
// freed files.
func (s *keeper) reserve() {
	if s.running != nil {
		return
	}
	s.reserved = s.wantedReserve()
	f, err := s.opts.FS.Open(s.path(reserveName))
	if errors.Is(err, fs.ErrNotExist) && s.reserved > 0 {
		f, err = s.opts.FS.Create(s.path(reserveName))
	}
	if err != nil {
		return
	}
	defer f.Close()
	size, err := f.Size()
	_, free, _ := s.opts.FS.Usage(s.opts.Dir)
	switch want := min(s.reserved, size+free-min(free, s.reserveBytes()/16)); { // checkpoints need a little space too
	case err != nil:
	case want < size:
		_ = f.Truncate(want)
	case want > size:
		_ = f.Allocate(want)
	}
}

// decideRescue is called in each retention pass. held reports that pending timers or an open transaction keep the oldest
// segment, which only new entries can change. If the disk is full, the leader and its followers then release part of their
// reserves to the log. Sends cannot use that space until a segment has been freed.
func (s *Shard) decideRescue(held, freed bool) {
	full := !s.log.HasSpace(s.opts.SegmentBytes)
	if s.leaderTerm == 0 {
		leader := s.reporting.reports[s.node.Lead()]
		s.rescuing = leader != nil && leader.Rescuing && s.node.Lead() != s.id && (full || s.rescuing) && !freed
		return
	}
	due := s.tally.agreedVote().Log > s.log.FirstPos()
	s.rescuing = held && full || s.rescuing && due && !freed && s.keeper.short()
}

// create starts a file of retained messages, in the reserve if the disk is nearly full.
func (s *keeper) create(name keptName, info retained.Info) (*retained.Writer, error) {
	if s.short() {
		if w, err := retained.Overwrite(s.opts.FS, s.path(reserveName), s.path(name.String()), info); err == nil {
			return w, nil
		}
	}
	return retained.Create(s.opts.FS, s.path(name.String()), info)
}

package shard

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Away takes old segments off the disk. They are read as before, by way of Options.FS.
type Away interface {
	Move(ctx context.Context, name string, size int64) error
}

// mover hands segments to Options.Away on a goroutine of its own, the oldest first. Which ones may go is the loop's to
// say: a segment with messages that are parked or not decided yet stays, because they must not wait for a store.
type mover struct {
	*Shard
	jobs    chan []seglog.SegmentInfo // has room for one
	busy    atomic.Bool
	failure atomic.Pointer[string] // why the last move failed; nil if it succeeded or nothing is left to move
}

// StoreFailure returns why old segments cannot be offloaded, or "" if they can.
func (s *Shard) StoreFailure() string {
	if why := s.mover.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// moveAway chooses what is to go now: what is older than KeepLocal, and the oldest while the disk has more than
// RetentionBytes. held: something is parked in the next one.
func (s *mover) moveAway(segs []seglog.SegmentInfo, now time.Time) (held bool) {
	if s.opts.Away == nil || s.busy.Load() {
		return false
	}
	limit := now.Add(-s.opts.KeepLocal).UnixMilli()
	bytes := s.log.Bytes()
	var job []seglog.SegmentInfo
	for i, seg := range segs[:len(segs)-1] {
		if seg.Elsewhere {
			continue
		}
		large := s.opts.RetentionBytes > 0 && bytes > s.opts.RetentionBytes
		if seg.Seq >= s.sealedSeq.Load() || segs[i+1].CreatedMillis >= limit && !large {
			break
		}
		held = s.held(seg)
		if held || s.guarded.undecided(seg) {
			break
		}
		job = append(job, seg)
		bytes -= cmp.Or(s.opts.SegmentBytes, seglog.SegmentBytesDefault)
	}
	if len(job) == 0 {
		s.failure.Store(nil)
		return held
	}
	s.busy.Store(true)
	s.jobs <- job
	return held
}

func (s *mover) run() {
	defer s.others.Done()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-s.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	for {
		select {
		case <-s.stop:
			return
		case job := <-s.jobs:
			s.work(ctx, job)
			s.busy.Store(false)
		}
	}
}

func (s *mover) work(ctx context.Context, job []seglog.SegmentInfo) {
	for _, seg := range job {
		err := s.move(ctx, seg)
		if ctx.Err() != nil || errors.Is(err, seglog.ErrCompacted) {
			return
		}
		if err != nil {
			s.repairs.damaged(err)
			why := err.Error()
			if s.failure.Swap(&why) == nil {
				s.opts.Log.Warn("old segments stay on the disk; it is tried again", "segment", seg.Name, "err", err)
				s.event(journal.OffloadFailed, "segment", seg.Seq, "error", err)
			}
			return
		}
		if s.failure.Swap(nil) != nil {
			s.opts.Log.Info("old segments leave the disk again", "segment", seg.Name)
		}
	}
}

// move checks a segment before: damage must be repaired, not stored.
func (s *mover) move(ctx context.Context, seg seglog.SegmentInfo) error {
	err := s.log.Verify(seg.Seq)
	if err != nil {
		return err
	}
	end, err := s.log.SegmentEnd(seg.Seq)
	if err != nil {
		return err
	}
	err = s.opts.Away.Move(ctx, seg.Name, end)
	if err != nil {
		return err
	}
	return s.log.Reopen(seg.Seq)
}

// Distant says that a position is not on this machine's disk: reading it may take long.
func (s *Shard) Distant(pos int64) bool { return s.opts.Away != nil && s.log.Elsewhere(pos) }

package shard

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Format is the newest format version that this program understands (docs/formats.md).
const Format = 7

const (
	rewindFormat = 7 // the version that introduced rewinds
	// rewindFrom is how far the timers must be ahead of the leader's clock before they are moved back. Smaller
	// differences pass by themselves.
	rewindFrom = 30 * time.Second
	// jumpFrom is the smallest step of the clock that is reported, and jumpReportedFor is for how long.
	jumpFrom        = 10 * time.Second
	jumpReportedFor = 15 * time.Minute
)

// clockWatch notices when the system clock is set. It belongs to the loop, except for off.
type clockWatch struct {
	last     time.Time // of the previous tick
	jump     time.Duration
	jumpedAt time.Time
	off      atomic.Int64 // see ClockJump
}

// ClockJump returns the size of the clock's largest recent jump, or how far the clock is behind the newest entry of the
// log if that is more. It is 0 if the clock can be trusted.
func (s *Shard) ClockJump() time.Duration { return time.Duration(s.clock.off.Load()) }

// watchClock compares the time that has passed since the previous tick on the wall clock and on the monotonic clock.
func (s *Shard) watchClock(now time.Time) {
	c := &s.clock
	if now.Sub(c.jumpedAt) > jumpReportedFor {
		c.jump = 0
	}
	if step := now.Round(0).Sub(c.last.Round(0)) - now.Sub(c.last); !c.last.IsZero() && step.Abs() >= jumpFrom {
		c.jump, c.jumpedAt = max(c.jump, step.Abs()), now
		code := journal.ClockJumpedForward
		if step < 0 {
			code = journal.ClockJumpedBack
		}
		s.opts.Log.Warn("the system clock jumped", "by", step.Round(time.Second))
		s.event(code, "duration", step.Abs().Round(time.Second))
	}
	c.last = now
	off := c.jump
	if behind := time.UnixMicro(s.appliedMicros).Sub(now); behind >= jumpFrom {
		off = max(off, behind)
	}
	c.off.Store(int64(off))
}

// deadlineBase returns the time, in microseconds, from which new deadlines count. It is the time of the entry that is
// being formed, unless that is far ahead: entries never go back in time, but deadlines expire by the clock.
func (s *Shard) deadlineBase(formed int64) int64 {
	if now := s.opts.Now().UnixMicro(); formed-now > rewindFrom.Microseconds() {
		return now
	}
	return formed
}

// followClock lets new timers follow a clock that was set back. It returns the rewind that this takes, if any. It waits
// until no fire is in flight, because lookedFor protects those.
func (s *scheduler) followClock(now int64) *fireJob {
	if s.lookedFor-now <= rewindFrom.Milliseconds() || s.applied.Load() < s.firing.index {
		return nil
	}
	from, to := s.timers.Cursor(), timer.Cursor{Due: now}
	s.lookedFor = max(now, from.Due)
	if from.Due-now <= rewindFrom.Milliseconds() || s.timers.MayRewind(from, to) != nil {
		return nil
	}
	replicas := slices.Concat(s.conf.GetVoters(), s.conf.GetLearners(), s.conf.GetVotersOutgoing())
	if s.opts.Understood != nil && !s.opts.Understood(rewindFormat, replicas) {
		return nil // an older replica would stop at the command
	}
	return &fireJob{from: from, to: to, term: s.leaderTerm, rewind: true}
}

// rewindBatch returns the proposal that moves the cursor back.
func (s *scheduler) rewindBatch(job *fireJob) *Batch {
	p := &Proposal{Keys: []uint64{fireKey},
		Commands: []Command{{entry.KindTimerRewind, entry.AppendTimerFire(nil, job.from, job.to, 0)}}}
	p.Precondition = func(int64) error {
		if s.leaderTerm != job.term || s.timers.MayRewind(job.from, job.to) != nil {
			return errFireOver
		}
		return nil
	}
	return &Batch{Proposal: p}
}

// applyRewind applies the command at log position pos.
func (s *scheduler) applyRewind(body []byte, pos int64) error {
	r, err := entry.DecodeTimerFire(body)
	if err != nil {
		return err
	}
	return s.timers.Rewind(r.From, r.To, pos)
}

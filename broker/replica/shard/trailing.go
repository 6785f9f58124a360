package shard

import "time"

// maxFirstFollowerWait is how long the leader relies on its faster follower alone. After that it also sends the entry to
// the trailing follower (see package consensus), so a follower that stalls or dies delays a send by about this much.
const maxFirstFollowerWait = 10 * time.Millisecond

// hedge is the timer that ends that wait.
type hedge struct {
	timer *time.Timer // nil in a Stepper, which relies on its turns and ticks
	due   int64       // Unix microseconds; 0 if the timer is stopped
}

func newHedge(stepped bool) hedge {
	if stepped {
		return hedge{}
	}
	t := time.NewTimer(time.Hour)
	t.Stop()
	return hedge{timer: t}
}

// set makes the timer fire at due, which is left from now, or stops it if due is 0.
func (h *hedge) set(due int64, left time.Duration) {
	if h.timer == nil || due == h.due {
		return
	}
	h.due = due
	if due == 0 {
		h.timer.Stop()
	} else {
		h.timer.Reset(left)
	}
}

// watchFirstFollower sends the held entries to the trailing follower if the other one is late, and otherwise arranges to
// check again.
func (s *Shard) watchFirstFollower() {
	if !s.node.HoldsUncommitted() {
		s.hedge.set(0, 0)
		return
	}
	if len(s.inflight) > 0 { // otherwise the entry is raft's own, and nothing says when it was formed
		due := s.inflight[0].formed + maxFirstFollowerWait.Microseconds()
		left := time.Duration(due-s.opts.Now().UnixMicro()) * time.Microsecond
		if left > 0 && left <= maxFirstFollowerWait { // more is left only if the clock was set back
			s.hedge.set(due, left)
			return
		}
	}
	s.hedge.set(0, 0)
	s.node.SendHeld()
}

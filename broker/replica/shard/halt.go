package shard

import "sync"

// A replica halts if its log fails, if it waits for disk space, or if its loop hangs in a call to the disk. It then neither leads nor
// notices a new leader, so its Status must not report the last leader that it knew.

// stuckChecks is how many calls of CheckStuck in a row must find that the loop has not ticked.
const stuckChecks = 10

// halted returns st as it is for a replica that has halted at the given time, in Unix milliseconds.
func (st Status) halted(now int64) Status {
	if st.Lead != 0 {
		st.NoLeaderSince = now
	}
	st.Lead, st.Leads, st.Peers, st.Halted = 0, false, nil, true
	return st
}

// stuckWatch is the state of CheckStuck.
type stuckWatch struct {
	sync.Mutex
	seen   *Status // the loop publishes a new one on each tick
	checks int     // that have found the same one
}

// CheckStuck reports whether the loop hangs, and if so, halts the Status of a replica that others can replace. Call it once a second.
// It counts calls instead of time, so that a process that was suspended as a whole is not stuck.
func (s *Shard) CheckStuck() bool {
	w := &s.stuck
	w.Lock()
	defer w.Unlock()
	current := s.status.Load()
	hasOtherCause := s.Failed() != nil || s.full.Load()
	if current == nil || current != w.seen || hasOtherCause {
		w.seen, w.checks = current, 0
		return false
	}
	w.checks++
	if w.checks < stuckChecks {
		return false
	}
	if !current.Halted && len(current.Members.Voters) > 1 {
		w.seen = new(current.halted(s.opts.Now().UnixMilli()))
		s.status.CompareAndSwap(current, w.seen) // unless the loop has just continued
	}
	return true
}

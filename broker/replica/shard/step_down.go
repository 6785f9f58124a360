package shard

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/replica/consensus"
)

// stepDownTimeout limits how long clients wait for entries that were in flight when this replica
// stepped down. Those orphaned entries are in its log, and the next leader either commits or
// overwrites them. Waiting for that outcome lets an orderly leadership transfer complete without
// failing any write. After the timeout they fail with ErrUncertain.
const stepDownTimeout = 20 // ticks

// stepDown turns the in-flight entries into orphans, which are kept until their outcome is known.
func (s *membership) stepDown() {
	for _, p := range s.inflight {
		p.ticks = 0
	}
	s.orphans = append(s.orphans, s.inflight...)
	clear(s.inflight)
	s.inflight = s.inflight[:0]
}

// resolveOrphans completes the orphans up to the index of the applied entry c. An orphan at that
// index was stored if its term matches, and was overwritten otherwise.
func (s *membership) resolveOrphans(c consensus.Committed) {
	s.completeOrphans(func(p *inflightEntry) (bool, error) {
		switch {
		case p.index > c.Index:
			return false, nil
		case p.index < c.Index: // a snapshot skipped over it
			return true, ErrUncertain
		case p.term != c.Term:
			return true, ErrNotLeader
		}
		return true, nil
	})
}

// rejectOrphans fails the remaining orphans when this replica leads again. They come after the
// first entry of the new term, so they were never committed.
func (s *membership) rejectOrphans() {
	s.completeOrphans(func(*inflightEntry) (bool, error) { return true, ErrNotLeader })
}

// abandon fails all outstanding work because the replica is stopping or starting a repair. Entries
// already in the log fail with ErrUncertain, since the next leader, or this one after a restart,
// may still commit them.
func (s *membership) abandon(err error) {
	s.stepDown()
	s.completeOrphans(func(*inflightEntry) (bool, error) { return true, fmt.Errorf("%w: %v", ErrUncertain, err) })
	s.rejectAll(err)
}

// expireOrphans fails the orphans that have timed out. It is called on each tick.
func (s *membership) expireOrphans() {
	s.completeOrphans(func(p *inflightEntry) (bool, error) {
		p.ticks++
		return p.ticks > stepDownTimeout, ErrUncertain
	})
}

// completeOrphans completes each orphan for which known returns true, with the error that it returns.
func (s *membership) completeOrphans(known func(*inflightEntry) (bool, error)) {
	kept := s.orphans[:0]
	for _, p := range s.orphans {
		if ok, err := known(p); ok {
			s.proposer.finish(p, err)
		} else {
			kept = append(kept, p)
		}
	}
	clear(s.orphans[len(kept):])
	s.orphans = kept
}

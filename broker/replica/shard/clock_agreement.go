package shard

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
)

// ownOrigin returns the time at which this replica started, by its clock as it is set now.
func (s *clockWatch) ownOrigin(now time.Time) int64 {
	return now.UnixMilli() - s.uptime(now).Milliseconds()
}

func skew(a, b int64) time.Duration { return (time.Duration(a-b) * time.Millisecond).Abs() }

// agree looks for a clock that a majority is close to, starting with this replica's own. If there is none, the last
// one still applies, so that two remaining replicas know which of them is wrong.
func (s *clockWatch) agree(now time.Time) {
	if own := s.tally.reports[s.tally.self]; own != nil {
		own.origin = s.ownOrigin(now)
	}
	agreed := func(id uint64) bool {
		candidate, close := s.tally.reports[id], 0
		for _, voter := range s.tally.members().GetVoters() {
			if other := s.tally.reports[voter]; candidate != nil && other != nil && skew(other.origin, candidate.origin) <= MaxClockSkew {
				close++
			}
		}
		if close <= len(s.tally.members().GetVoters())/2 {
			return false
		}
		s.origin.Store(candidate.origin)
		return true
	}
	_ = agreed(s.tally.self) || slices.ContainsFunc(s.tally.members().GetVoters(), agreed)
	s.ahead.Store(s.clockError(now).Microseconds()) // harmless if the clock is behind: LogTime never precedes the last entry
}

// clockError returns how far now is from the majority's clock, or 0 if it is within MaxClockSkew. Before a majority has
// agreed, the later of two clocks is taken to be wrong, unless the earlier one is behind the log.
func (s *clockWatch) clockError(now time.Time) (off time.Duration) {
	own := s.ownOrigin(now)
	if agreed := s.origin.Load(); agreed != 0 {
		off = skew(own, agreed)
	} else {
		for id, other := range s.tally.reports {
			earlier := time.UnixMilli(min(own, other.origin)).Add(s.uptime(now))
			if behindLog := time.UnixMicro(s.logMicros()).Sub(earlier) > MaxClockSkew; id != s.tally.self && (own < other.origin) == behindLog {
				off = max(off, skew(own, other.origin))
			}
		}
	}
	if off <= MaxClockSkew || s.opts.Bug.Is(inject.LeaderDecidesAlone) {
		return 0
	}
	return off
}

// wrong is like clockError, but is safe for concurrent use.
func (s *clockWatch) wrong() bool {
	agreed := s.origin.Load()
	return agreed != 0 && skew(s.ownOrigin(s.opts.Now()), agreed) > MaxClockSkew || s.role.Status().Unfit == UnfitClock
}

// agreedNow returns the time that dates a new segment, and so starts its retention. It is the majority's time if this
// replica's clock is wrong. If no other clock confirms this one, it is at least the time of the log.
func (s *clockWatch) agreedNow() time.Time {
	now, agreed := s.opts.Now(), s.origin.Load()
	switch {
	case agreed == 0 || s.opts.Mirror || s.role.alone():
		return time.UnixMicro(max(now.UnixMicro(), s.logMicros()))
	case s.clockError(now) > 0:
		return time.UnixMilli(agreed).Add(s.uptime(now))
	}
	return now
}

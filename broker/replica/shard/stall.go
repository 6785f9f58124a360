package shard

import (
	"time"

	"github.com/contrailmq/contrail/broker/storage/journal"
)

// stallThreshold is the tick delay that is reported as a stall. A leader that stalls for an
// election timeout loses its leadership.
const stallThreshold = 500 * time.Millisecond

// reportStall logs a late tick. A stall, caused by a slow disk or a lack of CPU, is the usual
// explanation for an unexpected leader change. Replaying the log at startup also delays ticks, but is
// not a fault. It is still recorded, because the replica served no requests during that time.
func (s *Shard) reportStall(late time.Duration, replaying bool) {
	if late < stallThreshold {
		return
	}
	late = late.Round(time.Millisecond)
	if replaying {
		s.opts.Log.Info("replayed log entries at startup", "dir", s.opts.Dir, "for", late)
		s.event(journal.LogReplayed, "duration", late)
		return
	}
	s.opts.Log.Warn("broker group stalled: the disk is slow or the CPU is overloaded", "dir", s.opts.Dir, "for", late)
	s.event(journal.BrokerStalled, "duration", late)
}

// replayProgress tracks the replay of the entries that were in the log at startup.
type replayProgress struct {
	applied uint64 // applied index at the previous tick
	last    uint64 // index of the last entry at startup
}

// advance records the applied index, and reports whether any entries were replayed since the previous call.
func (p *replayProgress) advance(applied uint64) bool {
	replayed := p.applied < min(applied, p.last)
	p.applied = applied
	return replayed
}

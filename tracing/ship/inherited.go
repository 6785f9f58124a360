package ship

import (
	"context"
	"math"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Inherited is the end of the log with which this site was promoted. The zero value means that it never was.
type Inherited struct {
	Index      uint64
	Micros     int64 // time of that entry
	PromotedAt int64 // in Unix microseconds
	Forced     bool  // the other site may have stored more
}

const (
	reasonOtherSite = "the other site was the primary"
	reasonResent    = "resent messages may also have been delivered at the other site"
	// inheritedWindow is how much of the inherited log is shipped. Days of it would delay new messages by hours.
	inheritedWindow = 5 * time.Minute
)

// skipInherited records that the deliveries since the newest cut are in another site's journals, and skips the older
// part of that site's entries. It takes and returns whether the newest cut's block is complete.
func (s *Shipper) skipInherited(ctx context.Context, complete bool) (bool, error) {
	in, c := s.o.Inherited, &s.leadership.cut
	if in.Index == 0 || c.To > in.Index {
		return complete, nil
	}
	_, from := s.boundaries(c)
	to, err := s.skipEntries(from, math.MaxInt64, in.Micros-inheritedWindow.Microseconds())
	if err != nil {
		return false, err
	}
	holes := []trail.Shipped{hole(sourceJournal, c.ToMicros, max(in.Micros, in.PromotedAt), reasonOtherSite)}
	if to != from {
		holes = append(holes, hole(sourceLog, c.FromMicros, to.LogMicros, reasonOtherSite))
	}
	if in.Forced {
		holes = append(holes, hole(sourceLog, in.Micros, max(in.Micros, in.PromotedAt), trail.ReasonNotCopied))
	}
	if err := s.recordHoles(ctx, holes...); err != nil || to == from {
		return complete, err
	}
	return true, s.proposeCut(ctx, to, to)
}

// noteResent marks the deliveries around an entry with resent messages as incomplete. A block has one such hole.
func (s *Shipper) noteResent(micros int64) {
	if n := len(s.holes); n == 0 || s.holes[n-1].Reason != reasonResent {
		s.addHole(hole(sourceJournal, micros-1000, 0, reasonResent))
	}
	s.holes[len(s.holes)-1].ToMicros = micros + 1000
}

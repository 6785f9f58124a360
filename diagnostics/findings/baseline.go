package findings

import "slices"

// A groupBaseline summarizes the times in which a group had no finding.
type groupBaseline struct {
	slots         series[groupSlot]
	calm          int   // buckets since the last finding or gap
	troubledSince int64 // µs; start of the current period with findings, or 0 if there are none
}

// A groupSlot summarizes half a minute. Rates are per second, and times in seconds.
type groupSlot struct {
	arrivals, online float32
	busiest          float32 // the completion rate of the busiest consumer
	atLeast, atMost  float32 // the hold time of the median consumer; -1 if unknown
	stall            float32 // the longest stall of the median consumer
	worstStall       float32 // the longest stall of any consumer
	failureShare     float32
	ages             ages
}

// normal describes a group's usual behavior.
type normal struct {
	known             bool
	arrivals, online  float64
	busiest           float64
	atLeast, atMost   float64
	stall, worstStall float64
	failureShare      float64
}

func (b *groupBaseline) normal() normal {
	s := b.slots
	if len(s) == 0 {
		return normal{}
	}
	return normal{
		known:        true,
		arrivals:     s.median(func(s *groupSlot) float32 { return s.arrivals }),
		online:       s.median(func(s *groupSlot) float32 { return s.online }),
		busiest:      s.median(func(s *groupSlot) float32 { return s.busiest }),
		atLeast:      s.median(func(s *groupSlot) float32 { return s.atLeast }),
		atMost:       s.median(func(s *groupSlot) float32 { return s.atMost }),
		stall:        s.quantile(0.75, func(s *groupSlot) float32 { return s.stall }),
		worstStall:   s.quantile(0.75, func(s *groupSlot) float32 { return s.worstStall }),
		failureShare: s.median(func(s *groupSlot) float32 { return s.failureShare }),
	}
}

// learn updates the baseline, given the group's findings for the newest bucket. It adds a slot if the group has had no
// finding for long enough. If the group has had findings for relearnAfter but keeps up with its messages, learn
// discards the baseline, so that the current behavior becomes the new normal.
func (g *group) learn(found []*Finding) {
	b := &g.baseline
	if slices.ContainsFunc(found, func(f *Finding) bool { return !f.unproven }) {
		b.calm = 0
		if b.troubledSince == 0 {
			b.troubledSince = g.now
		}
		keepsUp := float64(g.buckets.now().backlog) < 60*g.buckets.last(window).rate(processed)
		if g.now-b.troubledSince > relearnAfter.Microseconds() && keepsUp {
			*b = groupBaseline{}
			for _, c := range g.consumers {
				c.slowSince = 0
			}
		}
		return
	}
	if b.calm == 0 && b.troubledSince == 0 {
		b.calm = len(g.buckets) - 1 // evaluation starts only once there is a window of buckets
	}
	b.calm++
	if b.calm < learnLag+slot || (b.calm-learnLag)%slot != 0 {
		return
	}
	b.troubledSince = 0
	if s, ok := g.nextSlot(); ok {
		b.slots.push(s, maxSlots)
	}
}

// nextSlot summarizes the buckets that are now old enough to enter the baseline. ok is false if they contain no hold
// time for any consumer.
func (g *group) nextSlot() (s groupSlot, ok bool) {
	var lows, highs, stalls []float64
	var done, failures float64
	for _, c := range g.consumers {
		buckets := c.buckets.toLearn()
		if len(buckets) < slot/2 || buckets.sum(completed) == 0 {
			continue
		}
		for i := range buckets {
			s.ages.add(&buckets[i].ages)
		}
		done += buckets.sum(completed)
		failures += buckets.sum(failed)
		s.busiest = max(s.busiest, float32(buckets.rate(completed)))
		stalls = append(stalls, buckets.max(stall))
		if high := buckets.median(atMost); high >= 0 {
			lows, highs = append(lows, min(buckets.median(atLeast), high)), append(highs, high)
		}
	}
	buckets := g.buckets.toLearn()
	s.arrivals = float32(buckets.rate(arrived))
	s.online = float32(buckets.median(func(b *groupBucket) float32 { return b.online }))
	s.atLeast, s.atMost = float32(quantile(0.5, lows)), float32(quantile(0.5, highs))
	s.stall, s.failureShare = float32(quantile(0.5, stalls)), float32(ratio(failures, done))
	s.worstStall = float32(quantile(1, stalls))
	return s, len(highs) > 0
}

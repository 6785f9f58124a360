package flows

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A listener that hands its work to a pool or an outbox acknowledges at once, and can fall far behind without losing a key. The
// sign of such a queue is that old keys still arrive. This file finds the head of that queue.

func (p passage) arrivalMicros() int64 { return p.AppendedMicros + p.took }

// delaysOf returns the median and the 99th percentile of the time that some keys took to arrive.
func delaysOf(arrived []passage) (median, p99 int64) {
	var delays []int64
	for _, p := range arrived {
		if p.took >= 0 {
			delays = append(delays, p.took)
		}
	}
	if len(delays) == 0 {
		return 0, 0
	}
	slices.Sort(delays)
	return percentile(delays, 50), percentile(delays, 99)
}

// usualOf returns the time that every key is given. arrived has those of all passages that needed only one delivery.
func usualOf(all, arrived []passage) int64 {
	allowance := func(arrived []passage) int64 {
		median, p99 := delaysOf(arrived)
		return max(minUsual.Microseconds(), min(usualOfP99*p99, usualOfMedian*median))
	}
	usual := allowance(arrived)
	// A backlog that makes up most of the keys is not usual either. It shows in a far quicker run of keys before or after it.
	isSlow := func(p passage) bool { return p.took > usual/quickRun }
	first := slices.IndexFunc(arrived, isSlow)
	if first < 0 {
		return usual
	}
	before, after := arrived[:first], arrived[len(untilLast(arrived, isSlow)):]
	mayBeSlow := func(p passage) bool { // and has yet to arrive
		return p.state == missing && after[0].AppendedMicros <= p.AppendedMicros && p.AppendedMicros <= after[minBaseline-1].AppendedMicros
	}
	switch {
	case isLongRun(after) && !slices.ContainsFunc(all, mayBeSlow):
		return allowance(after)
	case isLongRun(before):
		return allowance(before)
	}
	return usual
}

// isLongRun reports whether some keys span much more time than they took, unlike the last keys before a periodic batch.
func isLongRun(run []passage) bool {
	if len(run) < minBaseline {
		return false
	}
	_, longest := delaysOf(run)
	return run[len(run)-1].AppendedMicros-run[0].AppendedMicros >= max(minQuiet.Microseconds(), quietFactor*longest)
}

// paceOf returns the pace of the keys that have arrived after a single delivery, which must be in the order of storing.
func paceOf(arrived []passage, usualMicros, nowMicros int64) followup.Pace {
	pace := followup.Pace{UsualMicros: usualMicros}
	if len(arrived) == 0 {
		return pace
	}
	// If the newest key was slow, those behind it exceed the usual time before any of them arrives late.
	newest := arrived[len(arrived)-1]
	isNewestSlow := newest.took > usualMicros/2
	isLate := func(p passage) bool { return p.took > usualMicros || isNewestSlow && p.seen == newest.seen }
	late := slices.DeleteFunc(slices.Clone(arrived), func(p passage) bool { return !isLate(p) })
	if len(late) == 0 {
		return pace
	}
	slices.SortFunc(late, func(a, b passage) int { return cmp.Compare(a.arrivalMicros(), b.arrivalMicros()) })
	last := late[len(late)-1]
	if nowMicros-last.arrivalMicros() > quietMicros(late) {
		return pace
	}
	// Each instance of an application has its own queue, and the one that is furthest behind counts.
	head := Period{last.AppendedMicros, last.AppendedMicros}
	for _, p := range late {
		if last.arrivalMicros()-p.arrivalMicros() <= minQuiet.Microseconds() {
			head = Period{min(head.FromMicros, p.AppendedMicros), max(head.ToMicros, p.AppendedMicros)}
		}
	}
	lateAround, around := 0, 0
	for _, p := range slices.Backward(arrived) {
		if p.AppendedMicros < head.FromMicros && around >= aroundHead {
			break
		}
		if p.AppendedMicros <= head.ToMicros {
			lateAround, around = lateAround+order(isLate(p)), around+1
		}
	}
	if isNewestSlow || lateOneIn*lateAround >= around {
		pace.LateFromMicros, pace.DelayMicros = head.FromMicros, last.took
	}
	return pace
}

// quietMicros returns how long a queue may pause, given its late keys in the order of their arrival.
func quietMicros(late []passage) int64 {
	end, pause := late[len(late)-1].arrivalMicros(), int64(0)
	for i := len(late) - 1; i > 0 && end-late[i-1].arrivalMicros() <= maxQuiet.Microseconds(); i-- {
		pause = max(pause, late[i].arrivalMicros()-late[i-1].arrivalMicros())
	}
	return min(max(quietFactor*pause, minQuiet.Microseconds()), maxQuiet.Microseconds())
}

// deliveredOnce returns the passages that have arrived without a retry or a replay. The others were delayed individually,
// so they are no evidence of a queue.
func (s *Survey) deliveredOnce(l *Link, all []passage) []passage {
	return slices.DeleteFunc(slices.Clone(all), func(p passage) bool {
		return p.state != reached || slices.ContainsFunc(p.redeliveredTo, l.maySend) || slices.Contains(p.redeliveredTo, otherInput)
	})
}

// maySend reports whether a consumer group may be the one that performs the link.
func (l *Link) maySend(group string) bool {
	if l.Group != "" {
		return group == l.Group
	}
	return len(l.Candidates) == 0 || slices.Contains(l.Candidates, group)
}

// readRedeliveries notes the retries and replays of the messages on those links that have slow keys.
func (s *Survey) readRedeliveries(ctx context.Context, links []*Link) error {
	var topics []string
	slow := map[string][]*seen{} // by the ID of a message that they needed
	for _, l := range links {
		m := s.measure(l)
		for _, p := range m.passages {
			if p.state != reached || p.took <= minUsual.Microseconds()/2 {
				continue
			}
			for _, input := range s.inputsOf(l, p.seen, m.oneIn) {
				if !slices.Contains(slow[input.ID], p.seen) {
					slow[input.ID], topics = append(slow[input.ID], p.seen), append(topics, input.Topic)
				}
			}
		}
	}
	if len(slow) == 0 {
		return nil
	}
	slices.Sort(topics)
	return s.source.Redeliveries(ctx, s.q.FromMicros, s.endMicros, slices.Compact(topics), func(copied *trail.Message) {
		for _, m := range slow[copied.ID] {
			group := copied.Owner()
			if m.ID != copied.ID {
				group = otherInput
			}
			if !slices.Contains(m.redeliveredTo, group) {
				m.redeliveredTo = append(m.redeliveredTo, group)
				clear(s.measured)
			}
		}
	})
}

// otherInput replaces the group in seen.redeliveredTo if the retry or replay was of another input of a join.
const otherInput = ""

// inputsOf returns a message, and those with its key in a link's predecessors.
func (s *Survey) inputsOf(l *Link, m *seen, oneIn uint64) []*seen {
	inputs := []*seen{m}
	if len(l.Predecessors) == 0 {
		return inputs
	}
	x := s.index(max(oneIn, 1))
	for _, n := range x.names[m] {
		for _, other := range x.byName[n] {
			if slices.Contains(l.Predecessors, other.step) {
				inputs = append(inputs, other)
			}
		}
	}
	return inputs
}

// markRedelivered marks the stops whose messages have just been retried or replayed as underway.
func (s *Survey) markRedelivered(ctx context.Context, r *Row, stops []Stop) error {
	recent := map[string]bool{}
	err := s.source.Redeliveries(ctx, s.q.NowMicros-r.pace.UsualMicros, s.q.NowMicros, []string{r.From.Topic}, func(copied *trail.Message) {
		recent[copied.ID] = recent[copied.ID] || r.link.maySend(copied.Owner())
	})
	for i := range stops {
		if stop := &stops[i]; stop.claimsAbsence() && recent[stop.ID] {
			stop.Reason = Underway
		}
	}
	return err
}

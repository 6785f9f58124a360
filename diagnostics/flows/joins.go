package flows

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A step that waits for two others rightly sends nothing while one of them is missing. So does one whose arrow skips a step. This
// file finds such steps from the keys alone, because they are often performed by several groups or by none that can be named.

const (
	probedForSteps   = 50 // arrived keys that are searched for other steps
	maxPrerequisites = 12
)

// markBlocked changes the reason of the stops that have not reached one of a link's prerequisites.
func (s *Survey) markBlocked(ctx context.Context, l *Link, stops []Stop) error {
	if !slices.ContainsFunc(stops, func(stop Stop) bool { return stop.claimsAbsence() }) {
		return nil
	}
	for _, other := range s.prerequisites(l) {
		absent := slices.DeleteFunc(slices.Clone(stops), func(stop Stop) bool { return !stop.claimsAbsence() })
		if len(absent) == 0 {
			break
		}
		lacking, p := map[string]bool{}, periodOf(absent)
		q := trail.UnfollowedQuery{Step: l.From, FollowUp: other.FollowUp(), FromMicros: p.FromMicros, ToMicros: p.ToMicros}
		err := s.source.Unfollowed(ctx, q, func(m *trail.Message) error {
			lacking[m.ID] = true
			return nil
		})
		if err != nil {
			return err
		}
		for i := range stops {
			if stop := &stops[i]; stop.claimsAbsence() && lacking[stop.ID] {
				stop.Reason, stop.Awaits = Blocked, other.To.String()
			}
		}
	}
	return nil
}

// prerequisites returns links from l's earlier step to the steps that keys pass before they reach l's later step, and without which
// they do not. The earliest is first.
func (s *Survey) prerequisites(l *Link) (all []*Link) {
	own := map[*seen]passage{}
	for _, p := range s.measure(l).passages {
		own[p.seen] = p
	}
	for _, step := range s.stepsBefore(l) {
		other := &Link{From: l.From, To: step, ByTrace: true}
		if !l.ByTrace {
			other = s.LinkBetween(l.From, step)
			other.Alternatives = nil
		}
		var arrived, inOrder, lacking, arrivedAnyway int
		for _, there := range s.measure(other).passages {
			here := own[there.seen]
			hasArrived := here.seen != nil && here.state == reached
			arrived += order(hasArrived)
			inOrder += order(hasArrived && there.state == reached && there.took <= here.took)
			lacking += order(there.state == missing)
			arrivedAnyway += order(there.state == missing && hasArrived)
		}
		comesFirst := arrived >= minBaseline && float64(inOrder) >= mostly*float64(arrived)
		if comesFirst && float64(arrivedAnyway) <= (1-reliable)*float64(lacking) && !other.Reused {
			all = append(all, other)
		}
	}
	slices.SortStableFunc(all, func(a, b *Link) int { return cmp.Compare(s.measure(a).median, s.measure(b).median) })
	return all
}

// stepsBefore returns the other steps that often have a key before it reaches a link's later step. It leaves out those that lead
// to the earlier step, because every key has passed them.
func (s *Survey) stepsBefore(l *Link) []trail.FlowStep {
	m := s.measure(l)
	arrived, counts := m.arrived(), map[trail.FlowStep]int{}
	for _, oneIn := range slices.Compact(slices.Sorted(maps.Values(s.oneIn))) {
		if oneIn < m.oneIn {
			continue
		}
		x, probed := s.index(oneIn), 0
		for i := 0; i < len(arrived) && probed < probedForSteps; i++ {
			p := arrived[i]
			probed += order(len(x.names[p.seen]) > 0)
			for _, n := range x.names[p.seen] {
				for _, o := range x.byName[n] {
					counts[o.step] += order(o.AppendedMicros <= p.arrivalMicros() && !has(l.From, o) && !has(l.To, o))
				}
			}
		}
	}
	maps.DeleteFunc(counts, func(step trail.FlowStep, n int) bool {
		return n < minKeys || s.leadsTo(step, l.From, map[trail.FlowStep]bool{})
	})
	steps := slices.SortedFunc(maps.Keys(counts), func(a, b trail.FlowStep) int { return cmp.Or(counts[b]-counts[a], compareSteps(a, b)) })
	return steps[:min(len(steps), maxPrerequisites)]
}

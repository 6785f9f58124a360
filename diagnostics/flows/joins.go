package flows

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
)

// A step that waits for two others rightly sends nothing while one of them is missing. So does one whose arrow skips a step. This
// file finds such steps from the keys alone, because they are often performed by several groups or by none that can be named.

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
		lacking := map[string]bool{}
		join := other.join(periodOf(absent))
		join.Step = l.From
		err := join.Run(ctx, s.source, func(c *followup.Case) error {
			if len(c.Missing) > 0 {
				lacking[c.ID] = true
			}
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

// prerequisites returns links from l's earlier step to those of its predecessors without which keys do not arrive. The others are
// only faster. The earliest is first.
func (s *Survey) prerequisites(l *Link) (all []*Link) {
	if len(l.Predecessors) == 0 {
		return nil
	}
	own := map[*seen]passage{}
	for _, p := range s.measure(l).passages {
		own[p.seen] = p
	}
	for _, step := range l.Predecessors {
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

package flows

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/compare"
)

// compared limits the messages on each side of a comparison.
const compared = 300

// Sides returns sampled messages for a comparison: those whose keys are missing, and those that have arrived in the same period.
// Only the missing keys that are among stops are included.
func (s *Survey) Sides(ctx context.Context, r *Row, stops []Stop) (stopped, others []compare.Consumed, err error) {
	listed, consumers := map[name]bool{}, map[string]string{}
	for _, stop := range stops {
		listed[stop.name], consumers[stop.ID] = true, stop.Consumer
	}
	var sides [2][]*seen
	first, last := int64(0), int64(0)
	for _, p := range r.missing {
		if listed[p.key] {
			sides[0], first, last = append(sides[0], p.seen), cmp.Or(first, p.AppendedMicros), p.AppendedMicros
		}
	}
	var outside []*seen
	for _, p := range s.measure(r.link).passages {
		if p.state == reached && first <= p.AppendedMicros && p.AppendedMicros <= last {
			sides[1] = append(sides[1], p.seen)
		} else if p.state == reached {
			outside = append(outside, p.seen)
		}
	}
	if len(sides[1]) < minKeys || len(sides[0])+len(sides[1]) < compare.MinMessages { // too few arrived at that time
		sides[1] = append(sides[1], outside...)
	}
	for i, side := range sides {
		side = slices.Compact(side)
		sides[i] = side[max(0, len(side)-compared):]
	}
	err = s.readHandlers(ctx, slices.Concat(sides[0], sides[1]))
	stopped = handledBy(r.Group, sides[0])
	for i := range stopped { // after a rebalance, the first consumer is not the one that acknowledged it
		stopped[i].ClientID = cmp.Or(consumers[stopped[i].ID], stopped[i].ClientID)
	}
	return stopped, handledBy(r.Group, sides[1]), err
}

func handledBy(group string, messages []*seen) (all []compare.Consumed) {
	for _, m := range messages {
		h := handling{Message: &m.Message}
		if i := slices.IndexFunc(m.handlers, func(h handling) bool { return h.Group == group }); i >= 0 {
			h = m.handlers[i]
		}
		all = append(all, h)
	}
	return all
}

// Facts returns the attributes of one side of a comparison.
func Facts(side []compare.Consumed) []compare.Fact {
	facts := make([]compare.Fact, len(side))
	for i := range side {
		facts[i] = compare.FactOf(&side[i], 0)
	}
	return compare.Without(facts, compare.Attempts, compare.Topic, compare.Group)
}

// culprit returns what nearly all stopped messages have in common. It leaves out tags and keys, which not every reader of a finding may see.
func culprit(stopped, others []compare.Consumed) (attribute, value string) {
	ranked := compare.Rank(Facts(stopped), Facts(others))
	for _, wanted := range []string{compare.Client, compare.ClientVersion, compare.Producer} {
		for _, f := range ranked.Findings {
			if f.Attribute == wanted && float64(f.Chosen) >= mostly*float64(f.ChosenOf) {
				return f.Attribute, f.Value
			}
		}
	}
	return "", ""
}

package flows

import (
	"context"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
)

// maxJudged limits the consumer groups whose outcomes are read for a link without a known group.
const maxJudged = 20

// claimsAbsence reports whether a stop's reason says only that nothing followed.
func (s *Stop) claimsAbsence() bool { return s.Reason == Consumed || s.Reason == NoGroup }

func reasonOf(o *reconcile.Outcome) string {
	switch {
	case o.Row == "":
		return NoGroup
	case o.Row == reconcile.Once || o.Row == reconcile.Repeated || o.Row == reconcile.Unknown && o.Times > 0:
		return Consumed
	case o.Row == reconcile.Pending && o.Reason == reconcile.Retrying:
		return Retrying
	case o.Row == reconcile.Pending:
		return Waiting
	}
	return string(o.Row) // dead, filtered, skipped, expired, discarded or unknown
}

// setReasons sets the reason of each stop from its message's outcome in the link's group. If the group is unknown, nothing has
// followed only once all groups that may perform the link are done with the message.
func (s *Survey) setReasons(ctx context.Context, judge Judge, l *Link, stops []Stop) error {
	places := make([]reconcile.Stored, len(stops))
	for i := range stops {
		places[i], stops[i].Reason = stops[i].place, NoGroup
	}
	// If the groups have different outcomes, the last in this list wins.
	precedence := []string{NoGroup, Unknown, Dead, Discarded, Retrying, Waiting}
	for _, group := range s.possibleSenders(l) {
		outcomes, err := judge(ctx, l.From.Topic, group, periodOf(stops), places)
		if err != nil {
			return err
		}
		for i := range stops {
			switch stop, reason := &stops[i], reasonOf(&outcomes[i]); {
			case l.Group != "":
				stop.Reason, stop.Consumer, stop.Group = reason, outcomes[i].Consumer, group
			case slices.Index(precedence, reason) > slices.Index(precedence, stop.Reason):
				stop.Reason, stop.Group = reason, group
			}
		}
	}
	return nil
}

// possibleSenders returns a link's group or candidates. Without either, it returns the groups that read the earlier step, because
// one of them may send long after it has acknowledged.
func (s *Survey) possibleSenders(l *Link) []string {
	if l.Group != "" {
		return []string{l.Group}
	}
	groups := l.Candidates
	if len(groups) == 0 {
		readers := map[string]bool{}
		for _, p := range s.measure(l).passages {
			for _, h := range p.handlers {
				readers[h.Group] = true
			}
		}
		groups = slices.Sorted(maps.Keys(readers))
	}
	return groups[:min(len(groups), maxJudged)]
}

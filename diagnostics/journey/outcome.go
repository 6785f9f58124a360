package journey

import (
	"slices"

	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// An Expectation is the outcome that a test expects for a key's messages in one consumer group.
type Expectation struct {
	Group      string
	Topic, Tag string        // if not empty, they select among the key's messages
	State      verdict.State // verdict.Consumed or verdict.Dead
	// BroadcastFinished reports whether the group's consumers are done with a message that was broadcast. They never acknowledge
	// it, so its verdict cannot tell. It is called only for such messages.
	BroadcastFinished func(*verdict.Location) bool
}

// Progress is the state of an Expectation.
type Progress int

// Values of Progress.
const (
	Open   Progress = iota // it may still be met
	Met                    // the group has finished the messages as expected
	Missed                 // a message has had another outcome
)

var (
	// A message in one of these states was never meant for the group, and a later message with the key may be.
	notForGroup = []verdict.State{verdict.NotSubscribed, verdict.FilteredOut, verdict.Cancelled, verdict.RolledBack, verdict.Deduplicated}
	// The group does not receive a message in one of these states again, unless a person steps in.
	final = []verdict.State{verdict.Consumed, verdict.Dead, verdict.Expired, verdict.Deleted, verdict.Skipped, verdict.Discarded}
)

// Check judges the messages so far. To be consumed, all of the key's messages for the group must be, while one dead letter is enough
// for a dead letter. The stop and the verdict are those that decide, or else the best explanation of the wait. Either may be nil.
func (x *Expectation) Check(stops []Stop) (Progress, *Stop, *verdict.Verdict) {
	type found struct {
		stop    *Stop
		verdict *verdict.Verdict
	}
	var wanted, other, unfinished, unrelated found
	for i := range stops {
		s := &stops[i]
		if !x.selects(s) {
			continue
		}
		v := s.verdictOf(x.Group)
		switch {
		case s.Kind == Sent && !s.Judged: // it may be for the group, so nothing can be said about all messages
			unfinished = found{s, nil}
		case v == nil || slices.Contains(notForGroup, v.State):
			if v != nil || unrelated.verdict == nil {
				unrelated = found{s, v}
			}
		case x.stateOf(v) == x.State:
			wanted = found{s, v}
		case slices.Contains(final, x.stateOf(v)):
			other = found{s, v}
		default:
			unfinished = found{s, v}
		}
	}
	switch {
	case x.State == verdict.Dead && wanted.stop != nil:
		return Met, wanted.stop, wanted.verdict
	case x.State == verdict.Consumed && other.stop != nil:
		return Missed, other.stop, other.verdict
	case unfinished.stop != nil:
		return Open, unfinished.stop, unfinished.verdict
	case wanted.stop != nil:
		return Met, wanted.stop, wanted.verdict
	case other.stop != nil:
		return Missed, other.stop, other.verdict
	}
	return Open, unrelated.stop, unrelated.verdict
}

// stateOf returns the state of a verdict, in which a finished broadcast counts as consumed.
func (x *Expectation) stateOf(v *verdict.Verdict) verdict.State {
	if v.WasBroadcast() && x.BroadcastFinished(&v.Where) {
		return verdict.Consumed
	}
	return v.State
}

// Concerns reports whether a stop is a message that the group may have to finish.
func (x *Expectation) Concerns(s Stop) bool {
	v := s.verdictOf(x.Group)
	return x.selects(&s) && s.Kind == Sent && (!s.Judged || v != nil && v.State != verdict.NotSubscribed)
}

// RestsOnAll reports whether a result of Check is a claim about all of the key's messages, which one more message could refute.
func (x *Expectation) RestsOnAll(p Progress) bool {
	allConsumed := x.State == verdict.Consumed && p == Met
	noneDead := x.State == verdict.Dead && p == Missed
	return allConsumed || noneDead
}

func (x *Expectation) selects(s *Stop) bool {
	tagFits := x.Tag == "" || s.Tag == x.Tag || s.Kind == Refused // the record of a rejection has no tag
	return tagFits && (x.Topic == "" || s.Topic == x.Topic)
}

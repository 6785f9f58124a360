package verdict

import (
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// This file words the verdicts on copies whose broker group was removed.

// Codes of the verdicts on a copy that was discarded with its broker group, by its state at the removal.
const (
	discardedUnread    = "removed"
	discardedDelivered = "removed-delivered"
	discardedRetry     = "removed-retry"
	discardedScheduled = "removed-scheduled"
	discardedHalf      = "removed-half"
	discardedDead      = "removed-dead"
)

// RemovalEvidence describes the removal of a broker group.
func RemovalEvidence(r *trail.Removal) Evidence {
	e := GapEvidence(r.Cause())
	e.AtMicros = r.AtMicros
	return e
}

// discarded returns the claim for a copy that was unfinished when its broker group was removed, as far as the trail shows.
func (f *facts) discarded(code string) claim {
	f.verdict.DueMicros = 0
	proof := f.covered(trail.SourceLog, f.removal.AtMicros, trail.AnyLag)
	if f.removal.AtMicros == 0 {
		return unknown(fact(fate.RemovedUnrecorded, 0, "brokerGroup", f.m.Broker), proof)
	}
	return claim{state: Discarded, code: code, since: f.removal.AtMicros, because: RemovalEvidence(f.removal), proof: proof}
}

// discardedFate returns the claim for the state fate.Discarded.
func (f *facts) discardedFate(x *fate.Fate) claim {
	switch {
	case x.Reason == fate.InFlight:
		return f.discarded(discardedDelivered)
	case f.copies.retry != nil:
		return f.discarded(discardedRetry)
	}
	return f.discarded(discardedUnread)
}

// unwantedAtRemoval returns the claim for a copy that the group's last subscription excluded.
func (f *facts) unwantedAtRemoval() claim {
	at := f.removal.AtMicros
	e := fact(fate.NeverWanted, at, "brokerGroup", f.m.Broker, "expression", f.reader.LastTags, "tag", f.m.Tag, "tagged", f.tagged())
	return claim{state: FilteredOut, code: "filtered", because: e, since: at}
}

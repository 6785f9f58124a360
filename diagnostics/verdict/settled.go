package verdict

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
)

// An offset that is past a message does not show that a consumer received it: retention deletes messages, tools and
// clients move offsets, and groups start in the middle of a queue. The rules in this file distinguish those cases.

// inconclusive is the rule for records that cannot be attributed to a particular copy or delivery.
func (f *facts) inconclusive() (claim, bool) {
	switch {
	case f.ambiguous:
		return unknown(fact("ambiguous-retry", 0), f.allSettlements()), true
	case f.unlisted != nil && len(f.deliveries) == 0:
		return unknown(fact("unlisted", f.unlisted.SentMicros), f.allDeliveries()), true
	}
	return claim{}, false
}

// returned reports whether the deciding copy was sent back or its lease expired. The offset moves past such a copy,
// and a retry or dead letter normally decides instead.
func (f *facts) returned() bool {
	return slices.ContainsFunc(f.returns, func(s *trail.Settlement) bool {
		return s.Outcome != invisibleChanged && settles(s, &f.m)
	})
}

// consumed is the rule for a copy that was delivered and then acknowledged. A consumer also acknowledges a copy that
// it sent back, so the log must be complete up to the acknowledgment.
func (f *facts) consumed() (claim, bool) {
	if f.returned() {
		return claim{}, false
	}
	for _, s := range slices.Backward(f.settled) {
		for _, d := range slices.Backward(f.deliveries) {
			if s.Outcome != acknowledged || d.SentMicros > s.AtMicros+clockSlack {
				continue
			}
			ready := f.copies.base.AppendedMicros
			f.verdict.TookMicros, f.verdict.HadMicros = max(0, s.AtMicros-ready), max(0, d.SentMicros-ready)
			return claim{state: Consumed, because: settledEvidence(acknowledged, s), since: s.AtMicros,
				client: s.Client, proof: f.covered(trail.SourceLog, s.AtMicros, trail.AnyLag)}, true
		}
	}
	return claim{}, false
}

// RuledOut reports whether a group has no use for a message with the given tag, which the delivery d skipped. That is
// the case if the filter of d explains the skip, and the group's current filter is the same or also rejects the tag.
func RuledOut(g *inspect.Group, d *trail.Delivery, tag string) bool {
	if accepts, known := Accepts(d.Subscription, tag); accepts && known {
		return false
	}
	return !slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool {
		if s.Topic != d.Topic || s.Expression == d.Subscription {
			return false
		}
		accepts, known := Accepts(s.Expression, tag)
		return accepts || !known
	})
}

// missed is the rule for a copy that the group moved past without consuming it.
func (f *facts) missed() (claim, bool) {
	var last *trail.Settlement
	acknowledgedAt := int64(0)
	for _, s := range f.settled {
		last = s
		if s.Outcome == acknowledged {
			acknowledgedAt = s.AtMicros
		}
	}
	unread := f.life.UnreadMicros(&f.m, f.g.Name)
	// for lite topics, the deletion event lists no offsets, so a settlement takes precedence
	if message.IsLite(f.m.QueueID) && last != nil {
		unread = 0
	}
	if q := f.queue; q != nil && !q.FromFollower && !message.IsLite(q.QueueID) && q.Min <= f.m.QueueOffset {
		unread = 0 // the copy still exists, so the event is about the same queue of another broker group
	}
	filtered, q := f.filtered, f.queue
	pending := q != nil && q.Committed >= 0 && q.Committed <= f.m.QueueOffset
	if pending { // if the offset was past the copy, it has moved back, and the group will read the copy again
		if filtered != nil && (last != nil && last.AtMicros >= filtered.SentMicros ||
			f.popped(filtered) && q.Next <= f.m.QueueOffset) {
			filtered = nil
		}
		last = nil
	}
	// A deletion event starts at the group's oldest unacknowledged message, so it includes those that later pops skipped.
	if filtered != nil && len(f.deliveries) == 0 && f.popped(filtered) && RuledOut(f.g, filtered, f.m.Tag) {
		unread = 0
	}
	current := f.allSettlements().And(f.currentState()) // the offset may have moved back
	// If a delivery were missing from the trail, the acknowledgment would mean that the copy was consumed after all.
	proof := current
	if acknowledgedAt > 0 {
		proof = proof.And(f.covered(trail.SourceJournal, acknowledgedAt, 0))
	}
	switch {
	case last != nil && last.Outcome == reset:
		f.add(settledEvidence(reset, last))
		return claim{state: Skipped, code: reset, since: last.AtMicros, client: settledBy(last), proof: proof}, true
	case unread > 0:
		return claim{state: Expired, code: "deleted-unread", since: unread,
			because: fact("deleted-unread", unread, "group", f.g.Name),
			proof:   current.And(f.covered(trail.SourceJournal, unread, trail.AnyLag))}, true
	case len(f.deliveries) > 0:
		return claim{}, false
	case filtered != nil:
		// Until the offset is committed, another consumer with another filter can still receive the copy.
		until := acknowledgedAt
		if pending {
			until = 0
		} else if f.popped(filtered) {
			until = max(until, filtered.SentMicros)
		}
		return f.filteredOut(filtered, current.And(f.covered(trail.SourceJournal, until, trail.UsualLag))), true
	case last == nil:
		return claim{}, false
	case last.From < 0:
		return claim{state: Skipped, code: "before-group", since: last.AtMicros, client: last.Client, proof: proof,
			because: fact("before-group", last.AtMicros, "group", f.g.Name, "queue", f.m.QueueID, "first", last.To,
				"offset", f.m.QueueOffset, "client", last.Client)}, true
	}
	f.add(settledEvidence("passed", last))
	f.describeMismatch()
	if f.now*1000 < last.AtMicros+trail.UsualLag.Microseconds() { // the leader may be another node, with its own lag
		return unknown(GapEvidence(trail.Gap{Code: trail.GapBehind}), proof), true
	}
	return claim{state: Skipped, code: "moved", since: last.AtMicros, client: last.Client, proof: proof,
		because: fact("moved", last.AtMicros, "client", clientOrPlaceholder(last.Client), "actor", actor(last.Client))}, true
}

package reconcile

import (
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// proven returns an outcome, or Unknown if there is a gap in its evidence.
func proven(row Row, reason string, gap *trail.Gap) Outcome {
	if gap != nil {
		return Outcome{Row: Unknown, Reason: Incomplete, Gap: gap}
	}
	return Outcome{Row: row, Reason: reason}
}

// unrecorded returns the outcome of a message that the trail lacks. It was stored after the given time.
func (r *Reconciliation) unrecorded(q *queue, after int64) Outcome {
	fallback := &q.unrecorded
	if r.recent(r.period.ToMicros) {
		fallback = &q.behind
	}
	return Outcome{Row: Unknown, Reason: Unrecorded,
		Gap: first(q.log.between(after-clockSlack, r.period.ToMicros+clockSlack), fallback)}
}

// recent reports whether another node may not have shipped its records of that time yet.
func (r *Reconciliation) recent(at int64) bool { return at > r.coverage.ToMicros-usualLag }

// outcome returns the outcome of a message of the topic.
func (r *Reconciliation) outcome(q *queue, offset int64, m *mark) Outcome {
	if q.chains != nil {
		if c := q.chains[offset]; c != nil {
			return r.chainOutcome(q, m, c)
		}
	}
	return r.single(q, offset, m)
}

// single returns the outcome of a message of which the group has no other copy.
func (r *Reconciliation) single(q *queue, offset int64, m *mark) Outcome {
	o := r.judge(q, offset, m)
	o.Times = m.times(false)
	if o.Row != Once {
		return o
	}
	if o.Times > 1 {
		o.Row, o.Reason = Repeated, m.repeatReason()
	} else if m.deliveries > 1 && m.flags&popped != 0 { // an ordered pop retries the same copy
		o.Reason = Retried
	}
	return counted(o, r.countGap(q, offset, m))
}

func (m *mark) repeatReason() string {
	if m.acks > 1 {
		return Reset
	}
	return Redelivered
}

// counted returns the outcome of a consumed message, or Unknown if a gap may hide that it was consumed again.
func counted(o Outcome, gap *trail.Gap) Outcome {
	if gap != nil && o.Row == Once {
		o.Row, o.Reason, o.Gap = Unknown, Uncounted, gap
	}
	return o
}

// countGap returns a gap that may hide a consumption of the copy, or nil.
func (r *Reconciliation) countGap(q *queue, offset int64, m *mark) *trail.Gap {
	if len(q.log)+len(q.journal) == 0 {
		return nil
	}
	from, until := m.stored-clockSlack, max(m.acknowledged(), m.returnedAt, m.lastAt)+clockSlack
	if m.flags&popped == 0 && q.committed >= 0 && q.committed <= offset {
		until = 0 // the offset has moved back, so the copy can be delivered again
	}
	if r.copiesMissing || m.flags&popped != 0 && m.deliveries > m.acks && m.returnedAt == 0 {
		if gap := q.log.between(from, 0); gap != nil {
			return gap
		}
	}
	if m.flags&popped != 0 && m.acks <= m.deliveries { // the log has each acknowledgment
		return q.log.between(from, until)
	}
	return first(q.log.between(from, until), q.journal.between(from, until))
}

// judge returns the outcome of a copy as if it were the group's newest. It returns Once for any consumed copy.
func (r *Reconciliation) judge(q *queue, offset int64, m *mark) Outcome {
	switch {
	case m.flags&unlisted != 0 && m.deliveries == 0:
		return proven(Unknown, Unlisted, q.journal.between(m.stored, 0))
	case m.returnedAt == 0 && m.accepted():
		// A consumer also acknowledges a copy that it sent back, so the log must be complete until then.
		return proven(Once, FirstAttempt, q.log.between(m.stored-clockSlack, m.acknowledged()+clockSlack))
	}
	if o, ok := r.missed(q, offset, m); ok {
		return o
	}
	return r.unsettled(q, offset, m)
}

// missed is the rule for a copy that the group moved past without consuming it.
func (r *Reconciliation) missed(q *queue, offset int64, m *mark) (Outcome, bool) {
	from, last, filtered, pop := m.stored-clockSlack, m.last, m.filteredAt > 0, m.flags&popped != 0
	pending := q.committed >= 0 && q.committed <= offset
	if pending { // if the offset was past the copy, it has moved back
		filtered = filtered && (last == notSettled || m.lastAt < m.filteredAt) && (!pop || q.next > offset)
		last = notSettled
	}
	current := first(q.log.between(from, 0), q.state.between(from, 0))
	// If a delivery were missing, an acknowledgment would mean that the copy was consumed after all.
	gap, acked := current, m.acknowledged()
	if acked > 0 {
		gap = first(gap, q.journal.between(from, acked+clockSlack))
	}
	deleted := q.deletedUnread(offset, m)
	// A deletion event starts at the group's oldest unacknowledged message, so it includes those that later pops skipped.
	if filtered && m.deliveries == 0 && m.flags&ruledOut != 0 {
		deleted = 0
	}
	switch {
	case last == byReset:
		return proven(Skipped, Reset, gap), true
	case deleted > 0:
		return proven(Expired, string(Expired), first(current, q.journal.between(from, deleted))), true
	case m.deliveries > 0:
		return Outcome{}, false
	case filtered:
		// Until the offset is committed, another consumer with another filter can still receive the copy.
		until := acked
		if pending {
			until = 0
		} else if pop {
			until = max(until, m.filteredAt)
		}
		gap = first(current, q.journal.between(from, until))
		if m.flags&passedOver != 0 {
			return proven(Unknown, PassedOver, gap), true
		}
		return proven(Filtered, string(Filtered), gap), true
	case last == notSettled:
		return Outcome{}, false
	case acked > 0 && r.recent(acked):
		return proven(Unknown, Incomplete, first(gap, &q.behind)), true
	case last == byStart:
		return proven(Skipped, BeforeGroup, gap), true
	}
	return proven(Skipped, Moved, gap), true
}

// deletedUnread returns when retention deleted a copy that the group had not consumed, or 0.
func (q *queue) deletedUnread(offset int64, m *mark) int64 {
	if offset >= q.min { // any such event is about the same queue of another broker group
		return 0
	}
	for _, u := range q.unread {
		if u.From <= offset && offset < u.To && !m.predates(u.at) {
			return u.at
		}
	}
	return 0
}

// unsettled is the rule for a copy whose lifecycle no record ends.
func (r *Reconciliation) unsettled(q *queue, offset int64, m *mark) Outcome {
	from := m.stored - clockSlack
	current := first(q.log.between(from, 0), q.state.between(from, 0))
	// The group's offset is newer than the records, so it only counts if it must have been past the copy by then.
	passed, stale := q.committed > offset, !r.recent(q.lastCommit)
	switch {
	case m.returnedAt > 0 && offset < q.min && m.sentBack == 0: // its lease expired after retention had deleted it
		return proven(Expired, string(Expired), current)
	case m.returnedAt > 0 && r.recent(m.returnedAt):
		return proven(Pending, Retrying, current)
	case m.returnedAt > 0:
		return proven(Unknown, Returned, current)
	case passed && m.deliveries == 0 && (stale || offset < q.reached):
		return r.unseen(q, offset, m)
	case passed && m.deliveries > 0 && m.flags&popped == 0 && stale:
		return proven(Unknown, Unsettled, current)
	case m.deliveries > 0 && r.query.Group.Model == "BROADCASTING":
		return Outcome{Row: Unknown, Reason: Broadcast}
	case offset < q.min:
		return proven(Expired, string(Expired), q.anywhere(from))
	case m.deliveries > 0:
		return proven(Pending, Delivered, current)
	case !r.subscribed:
		return proven(Pending, NotSubscribed, current)
	}
	// A pop that filtered the copy out has left no trace in the log.
	return proven(Pending, Waiting, first(current, r.filterGap(q, offset, from)))
}

// unseen is the rule for a copy that the group is past, although no record includes it. That happens only to groups that
// pop: the first pop can start at the end of a queue, a pop continues after what retention has deleted, and a pop that
// fails because the leader changes can still have filtered messages out.
func (r *Reconciliation) unseen(q *queue, offset int64, m *mark) Outcome {
	gap := q.anywhere(m.stored - clockSlack)
	accepts, known := true, true
	if q.filter != "" { // only the queues of the topic itself have one, and the tags of copies are no longer at hand
		accepts, known = verdict.Accepts(q.filter, r.tags.names[m.tag])
	}
	switch {
	case !known:
		return proven(Unknown, Unsettled, gap)
	case !accepts:
		return proven(Filtered, string(Filtered), gap)
	case offset < q.min:
		return proven(Expired, string(Expired), gap)
	}
	return proven(Skipped, Moved, gap)
}

// filterGap returns a gap that may hide the delivery that filtered out a copy, or nil.
func (r *Reconciliation) filterGap(q *queue, offset, from int64) *trail.Gap {
	if offset >= q.committed && offset >= q.reached && offset >= q.next {
		return nil
	}
	return q.journal.between(from, 0)
}

package reconcile

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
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
	if r.period.ToMicros > r.coverage.ToMicros-usualLag { // another node may not have shipped it yet
		fallback = &q.behind
	}
	return Outcome{Row: Unknown, Reason: Unrecorded,
		Gap: first(q.log.between(after-clockSlack, r.period.ToMicros+clockSlack), fallback)}
}

// discarded returns the outcome of a message whose last copy, a parked retry or a dead letter, was stored at the given time in a
// broker group that was then removed.
func (q *queue) discarded(reason string, stored int64) Outcome {
	if gap := q.log.between(stored-clockSlack, q.removal.AtMicros); gap != nil {
		return proven(Discarded, reason, gap)
	}
	if q.removal.AtMicros == 0 {
		return Outcome{Row: Unknown, Reason: fate.RemovedUnrecorded, Gap: &q.removed}
	}
	return Outcome{Row: Discarded, Reason: reason, Gap: &q.removed}
}

// single returns the outcome of a message of which the group has no other copy.
func (r *Reconciliation) single(q *queue, offset int64, m *mark) Outcome {
	total := tally{since: m.stored}
	o := r.judge(q, offset, m, "", &total)
	if o.Row == Once {
		return total.count(o, "")
	}
	return o
}

// A tally counts how often the group consumed the copies of one message.
type tally struct {
	since       int64 // when the first copy was stored
	least, most int
	unplanned   int    // the part of least that no resend or replay asked for
	doubt       string // why most exceeds least
	reset       bool   // one copy was consumed several times
	gap         *trail.Gap
}

// add counts one copy. gap may hide further deliveries of it.
func (t *tally) add(h *fate.History, purpose string, gap *trail.Gap) {
	t.least, t.most, t.reset, t.gap = t.least+h.Least, t.most+h.Most, t.reset || h.Least > 1, first(t.gap, gap)
	if purpose == "" {
		t.unplanned += h.Least
	}
	if h.Most > h.Least {
		t.doubt = h.Doubt
	}
}

// count refines the outcome of a consumed message by how often it was consumed. purpose is that of its deciding copy.
func (t *tally) count(o Outcome, purpose string) Outcome {
	switch {
	case t.least > 1 && t.unplanned <= 1 && purpose != "":
		o.Row, o.Reason = Repeated, purpose
	case t.least > 1 && t.reset:
		o.Row, o.Reason = Repeated, Reset
	case t.least > 1:
		o.Row, o.Reason = Repeated, Redelivered
	case t.most > 1:
		o.Row, o.Reason = Unknown, t.doubt
	case t.gap != nil:
		o.Row, o.Reason, o.Gap = Unknown, Uncounted, t.gap
	}
	return o
}

// doubtAcks stops counting a copy's commits as successes if a gap may hide that it was sent back first.
func (q *queue) doubtAcks(h *fate.History, m *mark) *fate.History {
	if h.Least > 0 && !h.Popped && q.log.between(m.stored-clockSlack, h.Ack.At) != nil {
		h.Least = 0
	}
	return h
}

// countGap returns a gap that may hide a consumption of the copy, or nil.
func (r *Reconciliation) countGap(q *queue, offset int64, m *mark) *trail.Gap {
	if gap := q.shared.between(m.stored, m.stored); gap != nil || len(q.log)+len(q.journal) == 0 {
		return gap
	}
	h := q.copyOf(offset, m).History()
	from, until := m.stored-clockSlack, max(h.Committed.At, h.Returned.At, h.Advanced.At)+clockSlack
	if !h.Popped && q.Committed >= 0 && q.Committed <= offset {
		until = 0 // the offset has moved back, so the copy can be delivered again
	}
	if r.copiesMissing || h.Popped && h.Most > h.Least && h.Returned.Kind == 0 {
		if gap := q.log.between(from, 0); gap != nil {
			return gap
		}
	}
	// The log has the end of each lease, except that an ordered pop returns the same copy again without a record there. A
	// further ack may belong to a delivery that the journal has lost.
	if h.Popped && !r.query.Ordered && h.Acks <= max(h.Least, 1) {
		return q.log.between(from, until)
	}
	return first(q.log.between(from, until), q.journal.between(from, until))
}

// copyOf returns the evidence about a stored copy.
func (q *queue) copyOf(offset int64, m *mark) *fate.Copy {
	c := &fate.Copy{Offset: offset, Tag: m.tag, Events: m.events}
	if offset < q.Min { // otherwise any such event is about the same queue of another broker group
		c.UnreadAt = q.deletedUnread(offset, m)
	}
	return c
}

// deletedUnread returns when retention deleted a copy that the group had not consumed, or 0.
func (q *queue) deletedUnread(offset int64, m *mark) int64 {
	for _, u := range q.unread {
		if u.From <= offset && offset < u.To && !m.predates(u.at) {
			return u.at
		}
	}
	return 0
}

// judge returns the outcome of the deciding copy, and adds that copy to total. It returns Once for any consumed copy.
func (r *Reconciliation) judge(q *queue, offset int64, m *mark, purpose string, total *tally) Outcome {
	c := q.copyOf(offset, m)
	c.HandledBefore = total.most > 0
	f := fate.Of(c, &q.Queue)
	total.add(q.doubtAcks(&f.History, m), purpose, r.countGap(q, offset, m))
	since := m.stored
	if f.Needs.EarlierCopies {
		since = total.since
	}
	gap := q.lacking(since-clockSlack, f.Needs)
	row, reason := Row(f.State), cmp.Or(f.Reason, string(f.State))
	switch {
	case f.State == fate.Consumed:
		row, reason = Once, FirstAttempt
	case f.State == fate.Filtered:
		reason = string(f.State)
	case f.Reason == fate.TooRecent:
		gap = first(gap, &q.behind)
	case !slices.Contains(AllRows, row):
		row = Pending
	}
	o := proven(row, reason, gap)
	o.Times = total.least
	if gap == nil && (row == Discarded || reason == fate.AfterRemoval || reason == fate.RemovedUnrecorded) {
		o.Gap = &q.removed
	}
	if f.State == fate.Consumed {
		o.Consumer = f.Consumer()
	}
	return o
}

package simulation

import (
	"github.com/contrailmq/contrail/broker/state/timer"
)

// checkTimer compares m's timer table with the model, if m has applied the whole log.
func (w *world) checkTimer(m *member) {
	t := w.timed
	if t == nil || m.read != uint64(len(w.truth.entries)) || m.read != m.shard.Committed() || m.failed() != nil {
		return
	}
	l, have := &t.log, m.shard.Timers()
	if have.Counts() != l.counts || have.Cursor() != l.cursor || have.Reparked() != l.reparked {
		w.violate("%s counts %+v, fired: %v, reparked up to %d; the log says %+v, %v, %d", m, have.Counts(),
			have.Cursor(), have.Reparked(), l.counts, l.cursor, l.reparked)
	}
}

// nothingDue reports whether the leader has fired everything that is due on its clock.
func (w *world) nothingDue(l *member) bool {
	next, ok, err := l.shard.Timers().Next()
	return err == nil && (!ok || next > l.now().UnixMilli())
}

// checkTimed runs the final checks: all responses hold, and everything due has fired.
func (w *world) checkTimed() {
	t := w.timed
	if t == nil {
		return
	}
	for _, a := range t.acked {
		if !t.log.has(a) {
			w.violate("scheduled message %s, acknowledged at position %d and due at %d, is lost: %+v", a.id,
				a.acked, a.out, t.log.states(a.id))
		}
	}
	for _, resp := range t.answers {
		t.checkCancelResponse(resp)
	}
	now := w.leader().now().UnixMilli()
	for _, c := range t.log.pending {
		if c.due <= now {
			w.violate("%s is due at %d and was not fired at %d", c.id, c.due, now)
		}
	}
}

// has reports whether the model has the message with its acknowledged position and due time.
func (l *timedLog) has(a *scheduled) bool {
	for _, c := range l.copies[a.id] {
		if c.first == a.acked && c.due == a.out {
			return true
		}
	}
	return false
}

// checkPending compares m's pending timers with the model.
func (w *world) checkPending(m *member) {
	if w.timed == nil || m.failed() != nil {
		return
	}
	have, _, err := m.shard.Timers().Due(nil, timer.MaxDue, 1<<20)
	if err != nil {
		if !m.isExcusedReadError(err) {
			w.violate("%s: cannot list pending timers: %v", m, err)
		}
		return
	}
	want := w.timed.log.pending
	if len(have) != len(want) {
		w.violate("%s has %d pending messages, the log %d", m, len(have), len(want))
		return
	}
	for i, e := range have {
		if e.Cursor() != want[i].place() {
			w.violate("%s has a pending message %v, the log %v", m, e.Cursor(), want[i].place())
		}
	}
}

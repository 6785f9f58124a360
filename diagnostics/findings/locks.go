package findings

import "slices"

// This file recognizes ordered queues whose lock is passing to another consumer. See lockWait.

// followLock records whether a waiting queue of an ordered group goes unread after the group's consumers have changed.
func (g *group) followLock(q *queue) {
	ordered := span(g.Locked, g.now) <= changeWithin && !q.row.Popped
	unread := span(q.row.PulledMicros, g.now) >= noticeAfter
	changed := span(max(g.newest(), g.left), q.silentSince()) <= lockWait
	if ordered && unread && changed && g.online > 0 {
		q.lockAwaited = g.now
	}
}

// awaitedLock reports whether a queue has waited for its lock since it last made progress.
func (q *queue) awaitedLock() bool { return q.waiting() && q.lockAwaited > q.silentSince() }

// awaitsLocks reports whether the waits for locks explain all silent queues of the group.
func (g *group) awaitsLocks() bool {
	unexplained := func(q *queue) bool {
		return q.waiting() && span(q.silentSince(), g.now) > minSilence && !q.awaitedLock()
	}
	return slices.ContainsFunc(g.Queues, (*queue).awaitedLock) && !slices.ContainsFunc(g.Queues, unexplained)
}

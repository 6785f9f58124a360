package shard

import "time"

// In a replicated group, every entry costs each replica an fsync and several wake-ups regardless of
// its size, so fewer and larger entries are cheaper. If the leader proposed as soon as it could,
// synchronous producers would split into two alternating sets, one sending while the other's entry
// is in flight, and each entry would hold half of what it could.
//
// The leader therefore waits until no entry is in flight, and then briefly for as many new messages
// as it has just acknowledged. If they do not arrive, the producers are probably asynchronous, and
// the leader backs off: it skips the wait for a number of entries that doubles after each failure.
// During the backoff it only keeps entries a few milliseconds apart, because many small entries
// would take CPU and disk time from each other.

// batching decides how long the leader of a replicated group delays the next entry. For a single
// replica, see lingering.
type batching struct {
	timer       *time.Timer // fires when the wait ends; nil in a Stepper, which is polled instead
	formed      int64       // when the latest entry was formed, in Unix microseconds
	want        int         // target message count: those already pending plus those just acknowledged
	until       int64       // when to stop waiting for the target, in Unix microseconds
	spacing     int64       // minimum interval between entries during a backoff, in microseconds
	waited      bool        // the next entry has been delayed
	late        bool        // the delay reached its deadline
	successes   int         // consecutive waits that nearly reached the target
	backoffLeft int         // entries left in the current backoff
	backoff     int         // length of the previous backoff, in entries
}

const (
	maxBatchWait = 2000 // longest wait for producers to send again, in microseconds
	maxSpacing   = 4000 // upper limit of batching.spacing, in microseconds
	// maxInflightWait is the longest wait for an in-flight entry, in microseconds. Replicas may be
	// far apart, or one may have lost the entry.
	maxInflightWait = 10_000
	minBackoff      = 8
	maxBackoff      = 1024
	// minSuccesses is the number of successful waits that reset the backoff. One is not enough, because the
	// first wait after a backoff looks successful even if all producers are asynchronous.
	minSuccesses = 2
)

func newBatching(stepped bool) *batching {
	if stepped {
		return &batching{}
	}
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &batching{timer: t}
}

// completed sets the next target and deadline when the last in-flight entry completes. messages is
// the number of messages in that entry, and waiting is the number already pending.
func (g *batching) completed(messages, waiting int, now int64) {
	took := now - g.formed
	g.spacing = min(3*took, maxSpacing)
	wait := took / 2
	if 4*waiting <= messages { // nearly all producers are synchronous
		wait = took
	}
	g.want, g.until = messages+waiting, now+min(wait, maxBatchWait)
}

// shouldWait reports whether to delay the next entry, given the numbers of pending messages and in-flight entries. If
// so, it also arranges to wake the loop when the wait ends.
func (g *batching) shouldWait(messages, inflight int, now int64) bool {
	switch {
	case g.backoffLeft > 0:
		return messages < g.want && g.wakeAfter(g.formed+g.spacing-now, maxSpacing)
	case inflight > 0:
		return g.wakeAfter(g.formed+maxInflightWait-now, maxInflightWait)
	case messages >= g.want:
		return false
	case g.wakeAfter(g.until-now, maxBatchWait):
		g.waited = true
		return true
	}
	g.late = g.waited
	return false
}

// wakeAfter arranges to wake the loop in left microseconds, and reports whether there is anything to wait
// for. left can exceed limit only if the clock was set back, in which case it does not wait.
func (g *batching) wakeAfter(left, limit int64) bool {
	if left <= 0 || left > limit {
		return false
	}
	if g.timer != nil {
		g.timer.Reset(time.Duration(left) * time.Microsecond)
	}
	return true
}

// recordEntry updates the backoff when an entry is formed. A wait that was cut short, for example
// by a command, does not count as a failure.
func (g *batching) recordEntry(messages int, now int64) {
	enough := 4*messages >= 3*g.want
	switch {
	case g.backoffLeft > 0:
		g.backoffLeft--
	case g.late && !enough:
		g.backoff = min(max(2*g.backoff, minBackoff), maxBackoff)
		g.backoffLeft, g.successes = g.backoff, 0
	case g.waited && enough:
		g.successes++
		if g.successes >= minSuccesses {
			g.backoff = 0
		}
	}
	g.waited, g.late, g.formed = false, false, now
}

// waitsForBatch reports whether the next entry should wait for more messages.
func (s *proposer) waitsForBatch() bool {
	// A single replica first acknowledges what has just become durable, so that those producers can
	// send again in time for the next entry.
	if s.alone() {
		return len(s.pending) > 0 && s.opts.Durable && s.node.HasReady()
	}
	if len(s.pending) == 0 || len(s.commands) > 0 || s.proposals.needsScan || s.pendingFull() {
		return false
	}
	return s.batching.shouldWait(countSent(s.pending), len(s.inflight), s.opts.Now().UnixMicro())
}

// countSent returns the number of messages in batches that have no Proposal, that is, ordinary
// sends. No producer sends again in response to a message that the broker wrote itself, so the
// others do not count toward the target.
func countSent(batches []*Batch) (n int) {
	for _, b := range batches {
		if b.Proposal == nil {
			n += len(b.Items)
		}
	}
	return n
}

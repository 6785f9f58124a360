package shard

// A single replica forms its next entry as soon as the previous fsync ends, so a fast disk leads to small
// entries. At 20,000 messages a second each holds about a dozen, and the fsync and wake-ups dominate the
// cost of a message. At high rates the loop therefore sleeps briefly after completing an entry, until as
// many messages have arrived as it just acknowledged. It polls instead of being woken by each message,
// which accounts for half of the gain. Without fsyncs, sleeping costs more than it saves.

// lingering decides how long a single replica delays the next entry.
type lingering struct {
	formed int64   // when the latest entry was formed, in Unix microseconds
	held   int     // number of messages in that entry
	rate   float64 // messages per maxLinger, averaged over about eight entries
	want   int     // target message count: those already pending plus those just acknowledged
	until  int64   // when to stop waiting, in Unix microseconds; 0 means do not wait
}

const (
	maxLinger     = 1000 // longest wait, in microseconds
	lingerStep    = 100  // polling interval, in microseconds
	minLingerRate = 8    // messages per maxLinger below which waiting is not worth the latency
)

// recordEntry updates the message rate when an entry is formed. The interval is capped, so that an
// idle period counts as only a few slow entries.
func (l *lingering) recordEntry(messages int, now int64) {
	if took := min(now-l.formed, 10*maxLinger); took > 0 {
		l.rate += (float64(l.held*maxLinger)/float64(took) - l.rate) / 8
	}
	l.formed, l.held = now, messages
}

// completed sets the next target and deadline when the latest entry completes. waiting is the number of messages
// already pending. The wait is at most twice as long as that entry took, so a very fast disk keeps its low latency.
// Below minLingerRate there is no wait.
func (l *lingering) completed(waiting int, now int64) {
	l.want, l.until = l.held+waiting, 0
	if l.rate >= minLingerRate {
		l.until = now + min(2*(now-l.formed), maxLinger)
	}
}

// left returns how many more microseconds to wait, given the number of pending messages. More than
// maxLinger can remain only if the clock was set back, in which case it returns 0.
func (l *lingering) left(messages int, now int64) int64 {
	if left := l.until - now; messages < l.want && left <= maxLinger {
		return max(left, 0)
	}
	return 0
}

// linger sleeps while more messages are expected. It stops as soon as the loop has other work.
func (s *proposer) linger() {
	if s.lingering.until == 0 || len(s.pending) == 0 || s.opts.stepped || !s.opts.Durable || !s.alone() {
		return
	}
	for len(s.commands)+len(s.changes)+len(s.readers) == 0 && !s.proposals.needsScan && !s.pendingFull() {
		left := s.lingering.left(countSent(s.pending), s.opts.Now().UnixMicro())
		if left == 0 {
			break
		}
		nap(min(left, lingerStep))
		s.drain(&s.inbox)
	}
	s.lingering.until = 0
}

package shard

// A group of one forms its next entry when its disk is done, and a quick disk makes small entries: at 20 000 messages a
// second each holds a dozen, and most of what a message costs is its entry's sync and wake-ups. So where messages come
// that fast the loop sleeps a little after it answered, until as many came as it answered. Nobody wakes it meanwhile,
// which is half of the gain. Without syncs, sleeping costs more than it saves.

// lingering is what the loop knows of that.
type lingering struct {
	formed int64   // µs: when the newest entry was
	held   int     // messages in it
	rate   float64 // messages in a lingerMax, over about the last eight entries
	want   int     // messages that the next entry may hold: those that waited already, and as many as were answered
	until  int64   // µs; longer is not waited for them; 0: not at all
}

const (
	lingerMax   = 1000 // µs
	lingerStep  = 100  // µs between looks at what came
	lingerWorth = 8    // messages in a lingerMax: fewer are not worth holding up the first of them
)

// forms counts what the entry before brought, and when. A pause counts as a few slow entries, not as a thousand.
func (l *lingering) forms(messages int, now int64) {
	if took := min(now-l.formed, 10*lingerMax); took > 0 {
		l.rate += (float64(l.held*lingerMax)/float64(took) - l.rate) / 8
	}
	l.formed, l.held = now, messages
}

// answered says that the newest entry's senders have their answers, and that others wait already. A wait is at most
// twice as long as that entry took: on a disk that is done in no time everybody is soon answered, however small the
// entries.
func (l *lingering) answered(waiting int, now int64) {
	l.want, l.until = l.held+waiting, 0
	if l.rate >= lingerWorth {
		l.until = now + min(2*(now-l.formed), lingerMax)
	}
}

// left is how many µs to wait for more than these messages. More than lingerMax are left only when the clock was set
// back: then nobody waits.
func (l *lingering) left(messages int, now int64) int64 {
	if left := l.until - now; messages < l.want && left <= lingerMax {
		return max(left, 0)
	}
	return 0
}

// linger waits for more messages, and not while anything else is to be done.
func (s *Shard) linger() {
	if s.lingering.until == 0 || len(s.pending) == 0 || s.opts.stepped || !s.opts.Durable || !s.alone() {
		return
	}
	for len(s.commands)+len(s.changes)+len(s.readers) == 0 && !s.proposals.look && !s.former.pendingFull() {
		left := s.lingering.left(sentBy(s.pending), s.opts.Now().UnixMicro())
		if left == 0 {
			break
		}
		nap(min(left, lingerStep))
		s.take()
	}
	s.lingering.until = 0
}

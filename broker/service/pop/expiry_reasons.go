package pop

import (
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
)

// maxExpiryNotes limits the size of expiryReasons.notes. When it is reached, all notes are dropped.
const maxExpiryNotes = 1 << 17

// expiryReasons remembers why in-flight messages were not consumed, so that a dead letter can state
// the reason. A consumer reports a failure by changing the message's invisible time and letting the
// new lease expire, which in the log looks the same as a timeout. The leader therefore keeps the
// reason in memory, for its current term only. The zero value is ready to use.
type expiryReasons struct {
	mu   sync.Mutex
	term uint64
	// since is when notes was last cleared, in Unix ms. For a message popped earlier, a missing
	// note does not imply a timeout.
	since int64
	notes map[expiryKey]expiryNote
}

type expiryKey struct {
	delivery.Key
	offset int64
}

// expiryNote holds the reason to report if the lease with pop time pop (Unix ms) expires.
type expiryNote struct {
	reason  string
	pop     int64
	pending int // uncommitted changes; their leases may expire before finishChange runs
}

// begin drops all notes if the term has changed, because another node may have been the leader in between.
func (e *expiryReasons) begin(term uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.notes == nil || e.term != term {
		e.term = term
		e.forgetLocked()
	}
}

func (e *expiryReasons) forgetLocked() {
	e.since, e.notes = time.Now().UnixMilli(), map[expiryKey]expiryNote{}
}

// startChange records that a change of a message's invisible time is about to be proposed. It must
// be followed by finishChange. DeadTimeout is the default reason and needs no note.
func (e *expiryReasons) startChange(k delivery.Key, offset int64, reason string) {
	if reason == message.DeadTimeout {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.notes == nil || len(e.notes) >= maxExpiryNotes {
		e.forgetLocked()
	}
	key := expiryKey{k, offset}
	n := e.notes[key]
	n.pending++
	e.notes[key] = n
}

// finishChange records the result of a change. pop is the pop time of the new lease in Unix ms, or
// 0 if the change failed.
func (e *expiryReasons) finishChange(k delivery.Key, offset int64, reason string, pop int64) {
	if reason == message.DeadTimeout {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.notes == nil {
		e.forgetLocked()
	}
	key := expiryKey{k, offset}
	n := e.notes[key]
	n.pending = max(n.pending-1, 0)
	if pop != 0 {
		n.reason, n.pop = reason, pop
	}
	if n.pending == 0 && n.pop == 0 {
		delete(e.notes, key)
		return
	}
	e.notes[key] = n
}

// lookup returns why a message with an expired lease was not consumed, or "" if that is unknown. If
// noted is true, the caller should call forget once the message has been revived.
func (e *expiryReasons) lookup(k delivery.Key, offset, popMillis int64) (reason string, noted bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	n, noted := e.notes[expiryKey{k, offset}]
	switch {
	case noted && n.pop == popMillis:
		return n.reason, true
	case e.notes == nil || popMillis < e.since || n.pending > 0:
		return "", noted
	}
	return message.DeadTimeout, noted
}

func (e *expiryReasons) forget(k delivery.Key, offsets []int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, offset := range offsets {
		delete(e.notes, expiryKey{k, offset})
	}
}

package txn

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// RocketMQ response codes for rejected requests
// (org.apache.rocketmq.remoting.protocol.ResponseCode).
const (
	CodeSystemError      = 1
	CodeIllegalOperation = 604
)

// Refusal is the error for a rejected request. It carries the RocketMQ response code and remark.
type Refusal struct {
	Code int
	Text string
}

func (r *Refusal) Error() string { return r.Text }

// reject returns a Refusal. Callers use the remark from RocketMQ's EndTransactionProcessor where
// there is one.
func reject(code int, format string, args ...any) *Refusal {
	return &Refusal{code, fmt.Sprintf(format, args...)}
}

// Wish is a request to end a transaction.
type Wish struct {
	// Offset and Position identify the half message. A client gets the position from the message ID
	// in the send response.
	Offset, Position int64
	Group            string // producer group; not required of an administrator
	Decision         entry.TxnDecision
	How              entry.TxnHow
	// NotBefore is the earliest time at which the request is valid, in Unix milliseconds, or 0 for
	// any time. It guards against the clock stepping back.
	NotBefore int64
}

// CanEnd checks whether w can be applied and returns the half message. again is true if the same decision
// was already made, in which case the request succeeds without any effect. The error is a *Refusal or wraps
// ErrClock. now and timeout, the default delay before the first check, are in milliseconds.
//
// If the message has its own check immunity time, the producer's unsolicited decision is rejected
// once both that time and timeout have passed (EndTransactionProcessor.rejectCommitOrRollback). The
// time is measured from the store time, whereas Apache RocketMQ uses the producer's clock.
func (t *Table) CanEnd(now, timeout int64, w *Wish) (h Half, again bool, err error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.open[w.Offset]
	if !ok {
		again, err = t.wasEndedLocked(w)
		return Half{}, again, err
	}
	h = t.halfLocked(i)
	if w.How == entry.TxnByProducer && h.ImmunityMillis > 0 && now-h.StoredMillis > max(h.ImmunityMillis, timeout) {
		const text = "the transaction of half message %d was decided after the %d ms before its first check: wait for the check"
		return Half{}, false, reject(CodeIllegalOperation, text, w.Offset, max(h.ImmunityMillis, timeout))
	}
	if now < w.NotBefore {
		return Half{}, false, fmt.Errorf("half message %d may not be ended before %d, and it is %d now: %w", w.Offset,
			w.NotBefore, now, ErrClock)
	}
	return h, false, w.checkTarget(h.Group, h.Position)
}

// checkTarget verifies that w matches the producer group and log position of the half message at
// its offset.
func (w *Wish) checkTarget(group string, position int64) error {
	switch {
	case w.How != entry.TxnByAdmin && w.How != entry.TxnByLastCheck && w.Group != group:
		return reject(CodeSystemError, "The producer group wrong")
	case w.Position != position:
		return reject(CodeSystemError, "The commit log offset wrong")
	}
	return nil
}

func (t *Table) wasEndedLocked(w *Wish) (again bool, err error) {
	d := t.decided.find(w.Offset)
	if d == nil {
		return false, reject(CodeSystemError, "Find prepared transaction message failed")
	}
	if err := w.checkTarget(d.Group, d.Position); err != nil {
		return false, err
	}
	if d.Decision != w.Decision {
		return false, reject(CodeIllegalOperation, "the transaction of half message %d was %s already", w.Offset,
			describeDecision(d.Decision))
	}
	return true, nil
}

func describeDecision(d entry.TxnDecision) string {
	switch d {
	case entry.TxnCommit:
		return "committed"
	case entry.TxnRollback:
		return "rolled back"
	case entry.TxnParked:
		return "given up"
	}
	return fmt.Sprintf("ended with %d", d)
}

// CanCheck returns an error unless c can be applied: the half message must be open, belong to
// c.Group, and have had exactly c.Times-1 checks.
func (t *Table) CanCheck(c *entry.TxnCheck) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.canCheckLocked(c)
}

func (t *Table) canCheckLocked(c *entry.TxnCheck) error {
	i, ok := t.open[c.Offset]
	if !ok {
		return fmt.Errorf("check of transaction %d: it is not open", c.Offset)
	}
	s := &t.slots[i]
	if name := t.groups[s.group].name; c.Group != name {
		return fmt.Errorf("check of transaction %d: it asks group %q, the producer is of %q", c.Offset, c.Group, name)
	}
	if c.Times != s.checks+1 {
		return fmt.Errorf("check of transaction %d: it is number %d, %d were made", c.Offset, c.Times, s.checks)
	}
	return nil
}

// Room returns an error if n more half messages would exceed OpenMax. Messages that are proposed
// but not yet applied are not counted, so the limit can be exceeded by that many.
func (t *Table) Room(n int) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.all.n+n > OpenMax {
		return reject(CodeSystemError, "%d transactions are open, and %d more would be more than %d", t.all.n, n,
			OpenMax)
	}
	return nil
}

// Decided returns the outcome of a transaction, if it is among the last DecidedMax to end.
func (t *Table) Decided(offset int64) (Decided, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if d := t.decided.find(offset); d != nil {
		return *d, true
	}
	return Decided{}, false
}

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

// Rejection is the error for a rejected request. It carries the RocketMQ response code and remark.
type Rejection struct {
	Code int
	Text string
}

func (r *Rejection) Error() string { return r.Text }

// reject returns a Rejection. Callers use the remark from RocketMQ's EndTransactionProcessor where there is one.
func reject(code int, format string, args ...any) *Rejection {
	return &Rejection{code, fmt.Sprintf(format, args...)}
}

// EndRequest is a request to end a transaction.
type EndRequest struct {
	// Offset and Position identify the half message. A client gets the position from the message ID
	// in the send response.
	Offset, Position int64
	Group            string // producer group; not required of an administrator
	Decision         entry.TxnDecision
	How              entry.TxnSource
	// NotBefore is the earliest time at which the request is valid, in Unix milliseconds, or 0 for
	// any time. It guards against the clock stepping back.
	NotBefore int64
}

// CanEnd checks whether w can be applied and returns the half message. duplicate is true if the same decision was
// already made, in which case the request succeeds without any effect. The error is a *Rejection or wraps ErrClock.
// now and timeout, the default delay before the first check, are in milliseconds.
//
// If the message has its own check immunity time, the producer's unsolicited decision is rejected once both that time
// and timeout have passed (EndTransactionProcessor.rejectCommitOrRollback). The time is measured from the store time,
// whereas Apache RocketMQ uses the producer's clock.
func (t *Table) CanEnd(now, timeout int64, w *EndRequest) (h Half, duplicate bool, err error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.open[w.Offset]
	if !ok {
		duplicate, err = t.wasEndedLocked(w)
		return Half{}, duplicate, err
	}
	h = t.halfLocked(i)
	if w.How == entry.TxnByProducer && h.ImmunityMillis > 0 && now-h.StoredMillis > max(h.ImmunityMillis, timeout) {
		const text = "the decision for half message %d arrived after its check immunity time of %d ms: wait for the broker's check"
		return Half{}, false, reject(CodeIllegalOperation, text, w.Offset, max(h.ImmunityMillis, timeout))
	}
	if now < w.NotBefore {
		return Half{}, false, fmt.Errorf("half message %d cannot be discarded before time %d, but the time is now %d: %w",
			w.Offset,
			w.NotBefore, now, ErrClock)
	}
	return h, false, w.checkTarget(h.Group, h.Position)
}

// checkTarget verifies that w matches the producer group and log position of the half message at
// its offset.
func (w *EndRequest) checkTarget(group string, position int64) error {
	switch {
	case w.How != entry.TxnByAdmin && w.How != entry.TxnByLastCheck && w.Group != group:
		return reject(CodeSystemError, "The producer group wrong")
	case w.Position != position:
		return reject(CodeSystemError, "The commit log offset wrong")
	}
	return nil
}

func (t *Table) wasEndedLocked(w *EndRequest) (duplicate bool, err error) {
	d := t.decided.find(w.Offset)
	if d == nil {
		return false, reject(CodeSystemError, "Find prepared transaction message failed")
	}
	if err := w.checkTarget(d.Group, d.Position); err != nil {
		return false, err
	}
	if d.Decision != w.Decision {
		return false, reject(CodeIllegalOperation, "the transaction of half message %d was already %s", w.Offset,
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
	case entry.TxnDiscarded:
		return "discarded"
	}
	return fmt.Sprintf("ended with decision %d", d)
}

// CanCheck returns an error unless c can be applied: the half message must be open, belong to
// c.Group, and have had exactly c.Times-1 checks, unless c does not count.
func (t *Table) CanCheck(c *entry.TxnCheck) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.canCheckLocked(c)
}

func (t *Table) canCheckLocked(c *entry.TxnCheck) error {
	i, ok := t.open[c.Offset]
	if !ok {
		return fmt.Errorf("cannot check transaction %d: it is not open", c.Offset)
	}
	s := &t.slots[i]
	if name := t.groups[s.group].name; c.Group != name {
		return fmt.Errorf("cannot check transaction %d with group %q: it belongs to group %q", c.Offset, c.Group, name)
	}
	if c.Times != s.checks+1 && c.Times != entry.UncountedCheck {
		return fmt.Errorf("cannot check transaction %d: check number %d is out of sequence (checks so far: %d)",
			c.Offset, c.Times, s.checks)
	}
	return nil
}

// CheckCapacity returns an error if n more half messages would exceed MaxOpen. Messages that are proposed
// but not yet applied are not counted, so the limit can be exceeded by that many.
func (t *Table) CheckCapacity(n int) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.all.n+n > MaxOpen {
		return reject(CodeSystemError, "too many open transactions: %d are open, and %d more would exceed the limit of %d", t.all.n, n,
			MaxOpen)
	}
	return nil
}

// Decided returns the outcome of a transaction, if it is among the last MaxDecided to end.
func (t *Table) Decided(offset int64) (Decided, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if d := t.decided.find(offset); d != nil {
		return *d, true
	}
	return Decided{}, false
}

//go:build injectbugs

package delivery

// ForgetSentBack discards the records of messages that were sent back. It is an injected bug.
func (t *Table) ForgetSentBack() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n, q := range t.queues {
		if q != nil {
			q.sent = nil
			t.dropIfEmpty(q, int32(n))
		}
	}
	t.sent.Store(0)
}

// ForgetLeases discards the leases of queues without sent-back messages. It is an injected bug.
func (t *Table) ForgetLeases() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n, q := range t.queues {
		if q != nil && len(q.sent) == 0 {
			t.dropQueueLocked(int32(n))
		}
	}
}

//go:build injectbugs

package txn

// ForgetDecided discards the outcomes of ended transactions. It is an injected bug.
func (t *Table) ForgetDecided() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.decided = newRing()
}

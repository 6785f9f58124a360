//go:build injectbugs

package timer

// ForgetCancelled discards the set of canceled timers. It is an injected bug.
func (t *Table) ForgetCancelled() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cancelled, t.known = set{}, false
}

//go:build injectbugs

package timer

// ForgetCanceled discards the set of canceled timers. It is an injected bug.
func (t *Table) ForgetCanceled() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.canceled, t.nextValid = set{}, false
}

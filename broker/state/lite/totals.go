package lite

// Totals returns the number of lite topics under a parent, the number of messages written to them,
// and the newest store time in Unix milliseconds.
func (t *Table) Totals(parentName string) (topics int, messages, lastMillis int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.parents[parentName]
	if p == nil || p.newest == none {
		return 0, 0, 0
	}
	return len(p.byID), p.messages, t.topics.at(p.newest).millis
}

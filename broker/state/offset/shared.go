package offset

import "github.com/contrailmq/contrail/broker/state/entry"

// Shared returns the keys whose applied offset has the client entry.Shared.
func (t *Table) Shared() (keys []Key) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for k, s := range t.slots {
		if s.applied.Client == entry.Shared {
			keys = append(keys, k)
		}
	}
	return keys
}

package offset

// Shared is the Client value of an offset in a queue that consumers with different subscriptions pull. It is the first message that any
// of them has yet to finish, and so no client's own offset.
const Shared = "several consumers"

// Shared returns the keys whose applied offset has the client Shared.
func (t *Table) Shared() (keys []Key) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for k, s := range t.slots {
		if s.applied.Client == Shared {
			keys = append(keys, k)
		}
	}
	return keys
}

package group

// Fingerprint returns a number that almost certainly differs once the IDs or groups in the result of Clients have changed. It
// allocates nothing, so that callers can poll it.
func (r *Registry) Fingerprint() int64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	const odd = 0x9e3779b97f4a7c15 // spreads the bits
	sum := uint64(r.changes.Load()) * odd
	for _, c := range r.conns {
		if c.id.ClientID != "" {
			x := (uint64(c.connected)<<20 + uint64(len(c.producers))<<10 + uint64(len(c.consumers))) * odd
			sum += (x ^ x>>32) * odd
		}
	}
	return int64(sum)
}

package shard

import (
	"sync"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// digester holds the digest that the leader adds entries to while it applies them. At that point they are in the CPU's
// cache and already parsed, so this costs far less than reading the log again.
type digester struct {
	mu     sync.Mutex
	digest *entry.Digest // nil until the first entry or swap
}

// SwapDigest returns the entries that this replica has applied as the leader since the previous call, and continues
// with next, which it resets. It requires Options.Digest.
func (s *Shard) SwapDigest(next *entry.Digest) *entry.Digest {
	next.Reset()
	s.digester.mu.Lock()
	defer s.digester.mu.Unlock()
	taken := s.digester.current()
	s.digester.digest = next
	return taken
}

// current returns the digest. The caller holds mu.
func (d *digester) current() *entry.Digest {
	if d.digest == nil {
		d.digest = new(entry.Digest)
	}
	return d.digest
}

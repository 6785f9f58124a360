package simulation

import "github.com/contrailmq/contrail/broker/replica/shard"

// Bounds on a replica's in-memory queues. The simulated clients never come close to the shard's own
// limits, so these are much lower, and a leak soon exceeds them.
const (
	heldListMax  = 5000
	heldBytesMax = 16 << 20
	heldPoolMax  = 64
	heldTimedMax = 4096 // a typical run stays below half of this
	eventsWait   = 50_000
)

func (w *world) checkMemory(m *member) {
	h := m.shard.QueueSizes()
	if h.Bytes > shard.MaxQueuedBytes || h.PeerBytes > shard.MaxQueuedPeerBytes {
		w.violate("%s exceeds the shard's memory limits: %+v", m, h)
	}
	lists := max(h.Pending, h.Commands, h.Readers, h.PeerMessages, h.Messages)
	if lists > heldListMax || max(h.Bytes, h.PeerBytes) > heldBytesMax ||
		max(h.Buffers, h.Proposals, h.Inflight, h.Needs) > heldPoolMax {
		w.violate("%s has more queued than this workload can explain: %+v", m, h)
	}
	if h.Timed > heldTimedMax {
		w.violate("%s found %d messages to fire or to repark", m, h.Timed)
	}
	if h.Bytes < 0 || h.PeerBytes < 0 {
		w.violate("%s has negative memory accounting: %+v", m, h)
	}
	if len(w.events) > eventsWait {
		w.violate("%d events are pending", len(w.events))
	}
}

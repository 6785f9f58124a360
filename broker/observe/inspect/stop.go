package inspect

import "slices"

// StopSafety says whether a node can stop now without failing a request. That is the case if every broker group keeps a
// voting majority without it, and clients have had time to learn the routes to the other nodes.
type StopSafety struct {
	Safe bool `json:"safe"` // whether the node can stop now
	// Why it cannot: stop-no-leader, stop-too-few-replicas, stop-disk-full, stop-loses-majority or stop-too-early; absent if it can.
	Code   string            `json:"code,omitempty"`
	Values map[string]string `json:"values,omitempty"` // values from which text and next were rendered
	Text   string            `json:"text,omitempty"`   // description of the obstacle
	Next   string            `json:"next,omitempty"`   // what to do about it
}

// CaughtUp reports whether the replica on a node can take the place of another one in the group's majority. repairing
// must come from the replica's own status, because the leader sees a replica under repair as one that is in sync.
func (g *BrokerGroup) CaughtUp(node uint64, repairing bool) bool {
	if g.Leader == 0 || repairing {
		return false
	}
	return node == g.Leader || slices.ContainsFunc(g.Members, func(m BrokerMember) bool {
		// A small lag is not enough: the few missing entries may be in segments that are still being copied.
		receivesEntries := m.State != "probing" && m.State != "snapshot"
		return m.ID == node && m.InStep() && receivesEntries
	})
}

package node

import (
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

// recordReachability records an event for each node that became unreachable or reachable again.
func (n *node) recordReachability(w *cluster.Reachability) {
	meta := n.metaBroker()
	st := meta.svc.Shard().Status()
	gone, back := w.Update(&st)
	r := &n.conf.Replication
	for _, id := range gone {
		meta.record(journal.NewEvent(journal.NodeUnreachable, "node", r.NodeName(id)))
	}
	for _, id := range back {
		meta.record(journal.NewEvent(journal.NodeReachable, "node", r.NodeName(id)))
	}
}

package node

import (
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

// recordReachability records an event for each node that became unreachable or reachable again.
func (n *node) recordReachability(w *cluster.Reachability) {
	meta := n.groups.Meta()
	st := meta.Svc.Shard().Status()
	gone, back := w.Update(&st)
	r := &n.conf.Replication
	for _, id := range gone {
		meta.Record(journal.NewEvent(journal.NodeUnreachable, "node", r.NodeName(id)))
	}
	for _, id := range back {
		meta.Record(journal.NewEvent(journal.NodeReachable, "node", r.NodeName(id)))
	}
}

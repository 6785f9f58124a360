package node

import (
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

// tellSilent records an event for each node that became unreachable or reachable again.
func (n *node) tellSilent(w *cluster.Watch) {
	home := n.home()
	st := home.svc.Shard().Status()
	gone, back := w.Look(&st)
	r := &n.conf.Replication
	for _, id := range gone {
		home.record(journal.NewEvent(journal.NodeUnreachable, "node", r.NodeName(id)))
	}
	for _, id := range back {
		home.record(journal.NewEvent(journal.NodeReachable, "node", r.NodeName(id)))
	}
}

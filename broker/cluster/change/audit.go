package change

import (
	"context"
	"fmt"
	"strconv"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/audit"
)

// RemovalAction is the action of the audit records that list the data discarded by the removal of a broker group.
const RemovalAction = "cluster.remove-group"

// audit copies the topology's list of discards to the audit log. This node must lead the meta group.
func (e *Executor) audit(ctx context.Context, group string) error {
	p := e.store.Current()
	if p.LastDiscard == nil || p.LastDiscard.Group != group { // another call has done it, and the next removal has followed
		return nil
	}
	removed := p.Retired[group]
	r := audit.Record{At: removed.RemovedAt, Kind: audit.KindChange, Action: RemovalAction, Resource: audit.Resource("brokerGroup", group),
		Outcome: audit.OK, Via: audit.ViaNode, Node: e.Layout.Name, Details: map[string]string{"force": strconv.FormatBool(removed.Forced)}}
	for _, o := range e.described(plan.Discarded(p, group)) {
		r.Changes = append(r.Changes, audit.Change{Name: o.Code, Before: o.Text, After: "discarded"})
	}
	for _, part := range audit.InParts(fmt.Sprint("removal/", group, "/", removed.RemovedAt), r) {
		if err := e.Audit(ctx, part); err != nil {
			return err
		}
	}
	done := func(p topology.Topology) (topology.Topology, error) { return p.DiscardAudited(group), nil }
	if _, rejected := e.commit(ctx, done); rejected != nil {
		return rejected
	}
	return nil
}

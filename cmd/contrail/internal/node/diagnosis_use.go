package node

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
)

const (
	recordUseInterval = 10 * time.Second
	maxUseEdits       = 1000 // in one change of the registry
)

// recordUse stores that groups have had consumers, if only this node's history shows that, until ctx is canceled. The nodes
// agree, so only the first one's change has an effect.
func (n *node) recordUse(ctx context.Context) {
	failed := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(recordUseInterval):
		}
		groups, objects := n.diagnosis.report.Load().Unrecorded, n.objects.Current()
		edits := objects.SeenEdits(groups[:min(len(groups), maxUseEdits)]...)
		if len(edits) == 0 || objects.Err() != nil || !n.objects.TakesDeltas() {
			continue
		}
		err := n.objects.Change(ctx, &registry.Change{By: "contrail", Edits: edits})
		if err != nil && !failed && ctx.Err() == nil {
			n.log.Warn("cannot record that consumer groups are in use, will retry", "groups", len(edits), "err", err)
		}
		failed = err != nil
	}
}

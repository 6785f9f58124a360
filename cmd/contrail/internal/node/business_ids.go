package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
	"github.com/contrailmq/contrail/tracing/idindex"
)

const (
	idRulesInterval = time.Second
	// idRulesTimeout is below controlsTimeout, because another node may be waiting. A sync that is cut short continues later.
	idRulesTimeout = 700 * time.Millisecond
)

// startIDKey loads or creates the hash key for business IDs in the background.
func (n *node) startIDKey(ctx context.Context) {
	n.idKey = idindex.NewKey(&n.objects, n.log)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { n.idKey.Run(ctx) })
	n.onStop(func(context.Context) error { cancel(); running.Wait(); return nil })
}

// followIDRules keeps the topics' rules for business IDs in step with their schemas until the node stops. It runs even if
// this node indexes nothing, because another node may derive the trail from the same log.
func (n *node) followIDRules(ctx context.Context) {
	var last time.Time
	stop := rpc.Repeat(idRulesInterval, func(now time.Time) {
		if err := n.syncIDRules(ctx, cluster.ChangeTimeout); err != nil && ctx.Err() == nil && now.Sub(last) > time.Minute {
			last = now
			n.log.Warn("cannot update the rules for business IDs; will retry", "err", err)
		}
	})
	n.onStop(func(context.Context) error { stop(); return nil })
}

// syncIDRules calls service.Admin.SyncIDRules for each broker group.
func (n *node) syncIDRules(ctx context.Context, timeout time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, b := range n.brokers.all() {
		if rejected := b.svc.Admin.SyncIDRules(ctx); rejected != nil && !rejected.NotLeader() {
			err = fmt.Errorf("broker group %s: %s", b.name, rejected.Text)
		}
	}
	return err
}

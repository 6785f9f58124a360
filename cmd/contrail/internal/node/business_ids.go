package node

import (
	"context"
	"sync"

	"github.com/contrailmq/contrail/tracing/idindex"
)

// startIDKey loads or creates the hash key for business IDs in the background.
func (n *node) startIDKey(ctx context.Context) {
	n.idKey = idindex.NewKey(&n.objects, n.log)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { n.idKey.Run(ctx) })
	n.stops.Add(func(context.Context) error { cancel(); running.Wait(); return nil })
}
